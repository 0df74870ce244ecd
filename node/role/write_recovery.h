// After a crash, a primary's files may lack writes that its replicas have. This decides from which replica it takes
// them back before it accepts requests. Pure.
//
//   waiting     Until all replicas that it had have asked for synchronization, or for `patience`. A replica tells its
//               history and offset with that. All are told to come later.
//   summoning   One of them has more than this node. The next time that it asks, it is told to continue, because a
//               replica serves its data only while its own link is up.
//   taking_back This node follows that replica until it has as much.
//   off         Nobody has more, or nobody who had more can be reached.
//
// The driver calls poll() after each event, and at deadline().
#pragma once

#include <cstdint>
#include <map>
#include <vector>

#include "common/base/endpoint.h"
#include "common/time/clock.h"

namespace holdfast::node {

class WriteRecovery {
 public:
  enum class Phase : uint8_t { off, waiting, summoning, taking_back };
  enum class Answer : uint8_t { later, go_on };

  // `replicas`: those that there were. `offset`: up to where this node's own data goes.
  void begin(std::vector<Endpoint> replicas, int64_t offset, Nanos patience, Instant now);
  void end() { *this = {}; }

  // A replica asks to continue at `offset` + 1. `ours`: its data is another state of this node's. If the answer is go_on,
  // follow this replica, if that is not being done already. `is_holdfast` decides between replicas at the same offset,
  // because Redis and Valkey reach that offset even if they skip JSON and Bloom filter writes.
  Answer asked(const Endpoint& replica, bool ours, int64_t offset, Instant now, bool is_holdfast = true);
  // `offset`: up to where this node's data goes now. `linked`: the link to source() is up or makes progress.
  void poll(int64_t offset, bool linked, Instant now);

  Phase phase() const { return phase_; }
  const Endpoint& source() const { return source_; }  // while summoning or taking_back
  int64_t target() const { return target_; }          // the offset that source() has
  size_t missing() const;                             // of the replicas that there were, those that have not asked
  bool missed() const { return missed_; }             // a replica had more, and could not be reached
  Instant deadline() const;

 private:
  struct Report {
    int64_t offset = -1;  // -1 if the replica has nothing of this history, or could not be reached
    bool is_holdfast = false;
  };

  void choose(Instant now);
  void give_up_source(Instant now);

  Phase phase_ = Phase::off;
  std::vector<Endpoint> expected_;
  int64_t offset_ = 0;
  Nanos patience_{};
  Instant deadline_{};
  std::map<Endpoint, Report> heard_;
  Endpoint source_;
  int64_t target_ = 0;
  bool missed_ = false;
};

}  // namespace holdfast::node
