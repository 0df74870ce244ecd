#include "node/strict/epoch_promise.h"

namespace holdfast::node {

std::unexpected<Error> EpochPromise::stale() const {
  return fail("STALEEPOCH {} This node has promised to reject lower epochs, and other leaders of this epoch",
              kept_.promised);
}

Result<> EpochPromise::enter(uint64_t generation) {
  if (generation < kept_.generation) {
    return fail(
        "STALEEPOCH {} The membership record was rebuilt in epoch {}, and this command is based on an older one",
        kept_.promised, kept_.generation);
  }
  kept_.generation = generation;
  return {};
}

Result<DataPosition> EpochPromise::fence(uint64_t epoch, const RunId& leader, int64_t offset) {
  if (epoch < kept_.promised) return stale();
  if (epoch == kept_.promised && (role_ != Role::fenced || leader != kept_.leader)) return stale();
  kept_.promised = epoch;
  kept_.leader = leader;
  role_ = Role::fenced;
  return position(offset);
}

Result<> EpochPromise::promote(uint64_t epoch, const RunId& leader, const DataPosition& at, int64_t offset) {
  if (role_ != Role::fenced || epoch != kept_.promised || leader != kept_.leader || epoch <= kept_.accepted) {
    return stale();
  }
  if (at != position(offset)) {
    return fail("ERR This node is at {}, not at {}, and cannot be promoted", text_of(position(offset)), text_of(at));
  }
  kept_.accepted = kept_.marked = epoch;
  role_ = Role::primary;
  return {};
}

Result<> EpochPromise::follow(uint64_t epoch) {
  if (epoch < kept_.promised || (role_ == Role::primary && epoch == kept_.accepted)) return stale();
  if (epoch > kept_.promised) {
    kept_.promised = epoch;
    kept_.leader = {};
  }
  role_ = Role::following;
  return {};
}

bool EpochPromise::accept_primary(uint64_t epoch) { return follow(epoch).has_value(); }

void EpochPromise::marked(uint64_t epoch) {
  kept_.marked = epoch;
  if (epoch <= kept_.promised) return;
  kept_.promised = epoch;
  kept_.leader = {};
}

void EpochPromise::lose_data(const RunId& fresh_copy) {
  kept_.copy = fresh_copy;
  kept_.accepted = kept_.marked = 0;
  kept_.records.reset();
}

}  // namespace holdfast::node
