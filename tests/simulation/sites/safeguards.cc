#include "tests/simulation/sites/safeguards.h"

#include <algorithm>
#include <utility>

#include "tests/simulation/kit/excuses.h"
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

void Safeguards::started(Primary& primary, bool from_files) {
  World& world = primary.world;
  set_eviction(world.sites[primary.site].options.eviction);
  started_at_ = world.now();
  owed_.clear();
  // A disaster can replace a peer's data, and a peer's replaced primary can answer in its place.
  if (!from_files || !primary.data.state.exists()) return;
  if ((world.settings.faults == Faults::disasters || !world.others.empty()) && excuse("unchecked_catch_up")) return;
  for (int site = 0; site < world.settings.sites; ++site) {
    const Primary* peer = world.sites[site].primary.get();
    if (site != primary.site && peer != nullptr) owed_[site] = {peer->label, peer->data.writes};
  }
}

void Safeguards::set_eviction(const Eviction& eviction) {
  eviction_ = eviction;
  smallest_maxmemory_ = std::min(smallest_maxmemory_, eviction.maxmemory);
}

void Safeguards::synced(bool by_itself) {
  outdated_.insert_range(std::exchange(changed_, {}));
  if (!by_itself) outdated_.clear();
}

void Safeguards::check(Primary& primary) {
  for (const OwnedKey& key : primary.continuity().must_purge ? std::set<OwnedKey>() : std::exchange(outdated_, {})) {
    if (primary.data.store.find(key) != nullptr)
      primary.world.fail("a sync has undone the write of '{}' at {}", key.name, primary.label);
  }
  if (!owed_.empty() && primary.machine->data_access() == DataAccess::allowed) check_first_service(primary);
}

void Safeguards::check_after_poll(Primary& primary) {
  const SiteMachine& machine = *primary.machine;
  const SiteOptions& options = primary.world.sites[primary.site].options;
  if (primary.role != Primary::Role::current || !options.relinks()) return;
  if (machine.write_access() == WriteAccess::refused && machine.laggard() != options.name)
    primary.world.fail("the cache {} refuses writes because of site {}", primary.label, machine.laggard());
}

void Safeguards::check_first_service(Primary& primary) {
  World& world = primary.world;
  const std::map<int, Debt> owed = std::exchange(owed_, {});
  if (world.now() - started_at_ >= world.sites[primary.site].options.start_timeout) return;
  if (!world.others.empty() && excuse("unchecked_catch_up")) return;
  for (const auto& [site, debt] : owed) {
    const Primary* peer = world.sites[site].primary.get();
    if (peer != nullptr && peer->label == debt.label && !includes(primary.data.writes, debt.writes))
      world.fail("{} serves before it has caught up with {}", primary.label, debt.label);
  }
}

bool Safeguards::needs_compact_flush(const Primary& primary) {
  const SiteState& state = primary.data.state;
  return std::ranges::all_of(state.reports,
                             [](const auto& each) { return (each.second.types & kReportsFlushes) != 0; });
}

// With network faults alone, no other site deletes that key.
void Safeguards::begin_merge(Primary& primary) {
  const World& world = primary.world;
  must_keep_read_key_ =
      is_read_ && primary.data.store.find(kPopularKey) != nullptr && world.settings.faults == Faults::network;
}

void Safeguards::check_merge(Primary& primary, const Eviction& sender) const {
  if (must_keep_read_key_ && primary.data.store.find(kPopularKey) == nullptr &&
      !(primary.data.state.flushes.contains(kPopularKey.db) && excuse("eviction_beside_a_flush")))
    primary.world.fail("another site has evicted a key that {} reads", primary.label);
  const bool evicts = sender.scope != Eviction::Scope::no_keys;
  if (evicts && (sender.scope > eviction_.scope || sender.maxmemory < smallest_maxmemory_ / 2))
    primary.world.fail("{} merges from a site that evicts keys which it must keep", primary.label);
}

}  // namespace holdfast::simulation::sites
