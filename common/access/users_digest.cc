#include "common/access/users_digest.h"

#include <fmt/ranges.h>

#include <charconv>
#include <set>

#include "common/access/password.h"

namespace holdfast::access {

namespace {

uint64_t short_hash(std::string_view text) {
  const std::string digits = hash_of(text);
  uint64_t value = 0;
  std::from_chars(digits.data(), digits.data() + 2 * sizeof(value), value, 16);
  return value;
}

uint64_t hash_of_rules(const User& user) {
  std::set<std::string> selectors;
  for (const Selector& selector : user.selectors()) selectors.insert(selector.canonical_form());
  return short_hash(fmt::format("{} {} {}\n{}", user.name(), user.on(), user.nopass(), fmt::join(selectors, "\n")));
}

}  // namespace

void UsersDigest::add(const User& user) {
  names += short_hash(user.name());
  rules += hash_of_rules(user);
}

void UsersDigest::remove(const User& user) {
  names -= short_hash(user.name());
  rules -= hash_of_rules(user);
}

}  // namespace holdfast::access
