// The lines of INFO with which a scripted node reports its identity.
#pragma once

#include <string>
#include <string_view>

#include "common/quorum/identity.h"

namespace holdfast::sentinel::test {

inline std::string identity_lines(std::string_view state, const Identity& identity) {
  return "role_state:" + std::string(state) + "\r\nidentity:" + text_of(identity) + "\r\n";
}

}  // namespace holdfast::sentinel::test
