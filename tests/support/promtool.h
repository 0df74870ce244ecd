// Runs Prometheus's own checker over a page of metrics; for tests only.
#pragma once

#include <string>
#include <string_view>

namespace holdfast::tests {

// Returns what `promtool check metrics` says about the families that start with `prefix`, or "" if it accepts them.
// Only CI installs promtool, so a test that calls this needs "Promtool" in its name, which tests/run leaves out.
std::string promtool_complaints(std::string_view text, std::string_view prefix);

}  // namespace holdfast::tests
