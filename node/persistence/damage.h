// Tells damaged data files from the other reasons why a load fails, such as permissions, options or a newer format. Only
// damage can be cured by a full sync. Pure.
#pragma once

#include <cerrno>

#include "common/base/result.h"

namespace holdfast::node {

inline bool is_damage(const Error& error) { return error.code == EBADMSG || error.code == EIO; }

// Marks the failure as damage, unless its `cause` has an error code of its own.
inline std::unexpected<Error> damage(std::unexpected<Error> failure, const Error& cause = {}) {
  failure.error().code = cause.code != 0 ? cause.code : EBADMSG;
  return failure;
}

}  // namespace holdfast::node
