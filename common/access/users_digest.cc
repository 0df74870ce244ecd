#include "common/access/users_digest.h"

#include <fmt/ranges.h>

#include <set>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace holdfast::access {

namespace {

uint64_t short_hash(std::string_view text) { return XXH64(text.data(), text.size(), 0); }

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
