// Advises on redis-version when a node loads data from a server that behaves differently. Pure.
#pragma once

#include <optional>
#include <string>

#include "node/formats/rdb/rdb_reader.h"

namespace holdfast::node {

// Returns a warning if the file's writer is a later release than `answers_as`, which is a version_number().
std::optional<std::string> version_advice(const RdbLoad& loaded, int answers_as);

}  // namespace holdfast::node
