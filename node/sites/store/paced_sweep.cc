#include "node/sites/store/paced_sweep.h"

#include <algorithm>
#include <utility>

#include "node/sites/store/keyspace_store.h"

namespace holdfast::node {

bool PacedSweep::wanted(sites::Round horizon, Instant now, bool urgent) const {
  if (scanning_) return true;
  return horizon != horizon_ && (urgent || horizon >= horizon_ + kRoundsPerScan || now >= began_at_ + kLongestPause);
}

bool PacedSweep::run(KeyspaceStore& store, sites::Round horizon, const Clock& clock, Instant until) {
  constexpr uint64_t kStepsPerAddition = 3, kStepsPerClockCheck = 32;
  const uint64_t additions = store.metadata().additions();
  if (!std::exchange(scanning_, true)) {
    horizon_ = horizon;
    began_at_ = clock.now();
    additions_ = additions;
  }
  horizon_ = std::min(horizon_, horizon);  // A new dataset counts its rounds from the beginning.
  // The event loop grants one slice per turn, and a turn may add far more entries than a slice has time to free.
  const uint64_t owed = (additions - std::exchange(additions_, additions)) * kStepsPerAddition;
  for (uint64_t steps = 1; sweep_.step(store, horizon_); ++steps) {
    if (steps >= owed && steps % kStepsPerClockCheck == 0 && clock.now() >= until) return true;
  }
  store.release_buffers();
  scanning_ = false;
  return false;
}

}  // namespace holdfast::node
