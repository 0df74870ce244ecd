// Holds replies until what they depend on is safe: on disk (`appendfsync always`), with enough voters (strict mode), or both.
//
// Counts the turns of the event loop in which something changed. The server's reply gate and UnsyncedKeys use these
// numbers as offsets. Costs nothing while nobody is to be waited for. Executor thread only. See
// docs/internals/event-loop.md.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <utility>

#include "node/keyspace/aof_offset.h"
#include "node/keyspace/effect_sink.h"

namespace holdfast::server {
class Server;
}

namespace holdfast::node {

class Effects;
class UnsyncedKeys;

class CommitGate final : public EffectSink {
 public:
  enum class Requirement : uint8_t { aof, voters };
  struct Offsets {
    AofOffset aof{};
    uint64_t stream = 0;
  };

  CommitGate(Effects& effects, UnsyncedKeys& unsynced) : effects_(effects), unsynced_(unsynced) {}
  void attach(server::Server& server) { server_ = &server; }

  // Sets whether replies wait for this requirement from now on. Once they do, they also wait for it to have all that was changed
  // before. What waits already goes on waiting.
  void wait_for(Requirement requirement, bool on);
  bool waits_for(Requirement requirement) const { return (needed_ & bit(requirement)) != 0; }

  // Makes the current reply wait until the voters have confirmed this primary, as if its command had changed data. Returns
  // false, and does nothing, unless replies wait for the voters.
  bool confirm();
  // `ask` must raise the stream offset of the next end_turn() beyond everything that the voters have been sent so far.
  void on_confirm(std::function<void()> ask) { ask_ = std::move(ask); }

  // Ends a turn: all that was changed lies before these offsets, but for what a script has changed that still runs.
  void end_turn(const Offsets& ends, bool script_runs);
  // Report how far the changes are durable in the AOF, or acknowledged by the voters, and release replies.
  void aof_has(AofOffset offset);
  void voters_have(uint64_t stream_offset);
  // The requirement is gone: nothing waits for it any longer.
  void gone(Requirement requirement);
  // Disconnects the clients that wait, because what they wait for may never be safe. Whether reads of the same data wait
  // is not changed by that. Returns how many.
  size_t disconnect_waiting();

  void feed(const Effect&) override { changed(); }

 private:
  struct Turn {
    uint64_t number;
    uint8_t needed;  // the requirements that must have it
    Offsets ends;
  };
  static uint8_t bit(Requirement requirement) { return static_cast<uint8_t>(1 << static_cast<int>(requirement)); }
  void changed();
  void release();

  Effects& effects_;
  UnsyncedKeys& unsynced_;
  server::Server* server_ = nullptr;
  std::function<void()> ask_;
  uint8_t needed_ = 0;
  Offsets safe_{};
  uint64_t turn_ = 1;
  bool changed_ = false;  // in this turn
  std::deque<Turn> turns_;
};

}  // namespace holdfast::node
