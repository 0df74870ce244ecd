// Passes executed commands to the two kinds of tracking that HOTKEYS has, which are independent of each other. Executor thread only.
#pragma once

#include <cstddef>
#include <memory>

#include "common/time/clock.h"
#include "node/hotkeys/key_tracking.h"
#include "node/hotkeys/live_profile.h"
#include "node/keyspace/seeded_hash.h"

namespace holdfast::node {

struct Call;
class Node;

class HotKeys {
 public:
  explicit HotKeys(Node& node) : node_(node) {}

  // Returns whether record() must be called. Statistics::update_threshold() follows each change.
  bool on() const { return live_ != nullptr || tracks(); }
  void record(const Call& call, Nanos taken, size_t reply_bytes);
  // Ends what has run out of time.
  void tick();

  // Replaces the last session, which must have stopped.
  void start(hotkeys::TrackingOptions options);
  void stop();
  void reset() { tracking_ = nullptr; }  // requires that it has stopped
  bool tracks() const { return tracking_ != nullptr && tracking_->active(); }
  const hotkeys::KeyTracking* tracking() const { return tracking_.get(); }  // null if there is no session
  hotkeys::ClockReading read_clocks() const;

  // Starts the live profile, or keeps it running.
  const hotkeys::LiveProfile& observe();
  bool is_live() const { return live_ != nullptr; }

 private:
  void record_live(const Call& call, const hotkeys::UsedKeys& keys, hotkeys::Cost cost);
  void choose_seed();

  Node& node_;
  std::unique_ptr<hotkeys::KeyTracking> tracking_;
  std::unique_ptr<hotkeys::LiveProfile> live_;
  HashSeed seed_{};
  Nanos inside_script_{0};  // what the running script's commands have taken so far
};

}  // namespace holdfast::node
