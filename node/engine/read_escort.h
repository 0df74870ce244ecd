// Lets a replica keep up with its duties as a voter while the executor runs a read that may be slow. See "Slow reads" in
// docs/internals/proxy.md. Executor thread only.
#pragma once

#include "common/time/clock.h"
#include "node/engine/request.h"

namespace holdfast::node {

class ReadEscort {
 public:
  static constexpr const char* kInterrupted =
      "This read was interrupted, because the replica has lost its primary and is needed for a failover. Try again";

  // The request must not touch replication, because another thread may use the link to the primary meanwhile.
  static bool is_needed_by(const Request& request) {
    using namespace command;  // flags
    return (request.flags & (kReadonly | kRunsScript | kRunsFunction)) != 0 &&
           (request.flags & (kWrite | kAdmin)) == 0 && !request.spec().has(kFast);
  }

  virtual void begin_read(Instant now, bool on_replica) = 0;  // A primary only limits the share of these reads.
  virtual void end_read(Instant now) = 0;
  // A read that runs the event loop must do so between these calls. They do nothing outside of an escorted read.
  virtual void suspend() = 0;
  virtual void resume() = 0;
  // Returns whether the current read should end with kInterrupted, if it is able to.
  virtual bool interrupts() const = 0;

  // Returns whether writes were acknowledged during the last read and are about to be applied. Clients wait for that.
  bool catches_up() const { return catches_up_; }
  // Returns whether such reads have had their share of this turn. Further ones wait for the stream and the sentinels.
  bool defers_reads() const { return defers_reads_; }

  uint64_t last_reader = 0;  // The other clients that have waited go before the one with this ID.

 protected:
  ~ReadEscort() = default;

  bool catches_up_ = false, defers_reads_ = false;
};

}  // namespace holdfast::node
