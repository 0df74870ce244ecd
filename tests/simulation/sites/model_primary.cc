#include "tests/simulation/sites/model_primary.h"

#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

ModelPrimary::ModelPrimary(World& world, int site, Dataset dataset, Takeover takeover)
    : Primary(world, site, std::move(dataset)),
      sentinel_epoch(world.sites[site].epoch),
      replica(data),
      elected_(world.settings.strict && takeover == Takeover::complete) {
  start(takeover);
}

void ModelPrimary::install(Dataset synced) {
  replica = data = std::move(synced);
  stream_.clear();
  wait_.reset();
  replica_sweep_ = {};
  start(Takeover::incomplete);
}

void ModelPrimary::replicate(size_t most) {
  if (stream_.empty() || replica_absent || (role == Role::replaced && world.settings.faults != Faults::disasters))
    return;
  for (; most > 0 && !stream_.empty(); --most, ++replicated_, stream_.pop_front()) {
    if (const auto applied = replica.apply(stream_.front()); !applied) {
      world.fail("the replica of {}: {}", label, applied.error().text);
    }
  }
  if (role == Role::current) world.replicated |= replica.writes;
}

void ModelPrimary::begin_wait() {
  if (const auto round = machine->begin_wait()) wait_ = Wait{*round, data.writes};
}

void ModelPrimary::poll() {
  Primary::poll();
  if (!wait_ || !machine->has_reached(wait_->round)) return;
  ++world.outcome.waits;
  for (const Site& other : world.sites) {
    if (!includes(other.primary->replica.writes, wait_->writes)) world.fail("SITE WAIT returns too early at {}", label);
  }
  wait_.reset();
}

void ModelPrimary::clean_up(int steps) {
  Primary::clean_up(steps);
  while (steps > 0 && replica_sweep_.step(replica.store, replica.state.horizon())) --steps;
}

int64_t ModelPrimary::gate_offset() {
  flush();
  return replicated_ + std::ssize(stream_);
}

bool ModelPrimary::has_passed_gate(int64_t offset) const { return !world.settings.strict || offset <= replicated_; }

Durability ModelPrimary::durability(int64_t offset) const {
  if (offset <= replicated_) return Durability::reached;
  return replica_absent ? Durability::replica_absent : Durability::pending;
}

}  // namespace holdfast::simulation::sites
