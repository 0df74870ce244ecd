// Declares for every write command whether a site merges or refuses it.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast::node {

struct WriteRule {
  enum class Kind : uint8_t {
    merged,   // The handler may still refuse some arguments.
    flush,    // See site_flush.cc.
    local,    // It changes no key, and is not forwarded.
    refused,  // `reason` completes the error.
  };

  Kind kind;
  std::string_view commands;  // their full names, separated by spaces
  std::string_view reason = {};
};

// Returns null for a command that has not been declared, which a site refuses.
const WriteRule* find_write_rule(std::string_view command);

}  // namespace holdfast::node
