// Makes a primary step down if it was replaced without noticing (it stood still, or was cut off). It learns this from
// what sentinels publish on it, instead of accepting writes until one of them demotes it. Pure.
//
// Hellos that name this node as a primary tell its group's name and config epoch. A hello of the same group with a
// higher config epoch names a successor. Anybody can publish a hello, so it proves nothing and only makes this node
// look at the successor:
//   - It looks only at a node that is, or lately was, one of its own replicas (sentinels promote no others). Otherwise
//     a stranger could make it connect, and send its password, to any address.
//   - The successor must itself report that it is a primary (ROLE), of a history that was ours up to an offset that we
//     have reached (master_replid2 and second_repl_offset of INFO): it was promoted while we were its primary.
// It looks once at a time, again kPause after a failed look, and at most kMaxLooks times for one announcement. If it
// knows too little, it does nothing: the sentinels demote it as they would any other node.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/hello/hello.h"
#include "common/resp/reply.h"
#include "common/time/clock.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class StepDown {
 public:
  static constexpr Seconds kPause{1};
  static constexpr unsigned kMaxLooks = 10;
  static constexpr size_t kMaxGroups = 16;     // remembered, the newest ones
  static constexpr size_t kMaxReplicas = 256;  // likewise

  // Processes a hello that was published on this node, which is a primary. `names_us`: its primary has our address.
  // `replicas` are those attached now. Returns the successor to look at, if there is reason to. The look ends with
  // failed() or, after confirm(), with forget().
  std::optional<Endpoint> heard(const Hello& hello, bool names_us, std::span<const Endpoint> replicas, Instant now);

  // Checks the successor's answers to ROLE and INFO replication. `own` is the history that this node writes. Fails with
  // the reason if the successor must not be followed.
  static Result<> confirm(std::span<const resp::Reply> answers, const HistoryPosition& own);

  void failed(Instant now);      // the successor could not be asked, or was not confirmed
  void forget() { *this = {}; }  // this node is a replica now

 private:
  struct Group {
    std::string name;
    uint64_t epoch = 0;
  };
  struct Announcement {
    std::string group;
    uint64_t epoch = 0;
    Endpoint successor;
    bool operator==(const Announcement&) const = default;
  };
  Group* group_of(std::string_view name);
  void note_ours(const Hello& hello);
  void note_replicas(std::span<const Endpoint> replicas);

  std::deque<Group> groups_;       // groups that have this node as their primary, the newest last
  std::deque<Endpoint> replicas_;  // attached when a hello was heard, the newest last
  Announcement looked_at_;
  unsigned looks_ = 0;  // at looked_at_
  bool looking_ = false;
  Instant not_before_{};
};

}  // namespace holdfast::node
