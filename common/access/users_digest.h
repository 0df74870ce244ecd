// Summarizes a set of users, so that the users of two servers can be compared without listing them. Passwords do not
// enter it, not even their number. Pure.
#pragma once

#include <cstdint>

#include "common/access/user.h"

namespace holdfast::access {

// The digests are sums over the users, so changing one user takes the same time however many there are.
struct UsersDigest {
  uint64_t names = 0;
  uint64_t rules = 0;  // what each user may do; comparable only between servers with the same commands

  void add(const User& user);
  void remove(const User& user);
  bool operator==(const UsersDigest&) const = default;
};

}  // namespace holdfast::access
