#include "node/sites/traits.h"

namespace holdfast::node::sites {

namespace {

std::string describe_eviction(const Eviction& eviction) {
  if (eviction.scope == Eviction::Scope::no_keys || eviction.maxmemory == Eviction::kUnlimited) return "never evicts";
  return fmt::format("evicts {} above {} bytes",
                     eviction.scope == Eviction::Scope::all_keys ? "any key" : "keys with a TTL", eviction.maxmemory);
}

}  // namespace

void put_eviction(std::string& to, const Eviction& eviction) {
  put_number(to, static_cast<uint64_t>(eviction.scope));
  put_word(to, eviction.maxmemory);
}

Eviction read_eviction(Decoder& from) {
  return {static_cast<Eviction::Scope>(from.up_to(static_cast<uint64_t>(Eviction::Scope::all_keys))), from.word()};
}

Result<> check_eviction(std::string_view site, const Traits& own, std::string_view peer, const Traits& theirs) {
  if (!own.eviction.is_harsher_than(theirs.tolerance) && !theirs.eviction.is_harsher_than(own.tolerance)) return {};
  return fail("site {} {} but site {} {}; give them the same maxmemory and maxmemory-policy", peer,
              describe_eviction(theirs.eviction), site, describe_eviction(own.eviction));
}

void put_traits(std::string& to, const Traits& traits) {
  put_eviction(to, traits.eviction);
  put_eviction(to, traits.tolerance);
  put_number(to, traits.relinks);
  put_number(to, traits.side.members);
  put_string(to, traits.side.first_member);
  put_number(to, traits.keeps_keys);
  put_number(to, traits.third_site_keeps_keys);
}

Traits parse_traits(std::string_view bytes) {
  Decoder from(bytes);
  Traits traits{read_eviction(from), read_eviction(from), from.flag(), {from.number(), std::string(from.string())}};
  // Version 0.6.0 ends here.
  traits.keeps_keys = from.has_more() ? from.flag() : !traits.relinks && !traits.eviction.may_evict_any_key();
  traits.third_site_keeps_keys = from.has_more() && from.flag();
  return from.ok() ? traits : Traits();
}

}  // namespace holdfast::node::sites
