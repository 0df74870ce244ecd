// Decides whether this primary is cut off from the sentinels and replicas that may be replacing it. If so, it refuses
// writes before its successor accepts any. Pure.
//
// The primary is cut off if, for `patience`, it has heard no replica and fewer than a majority of the sentinels that it
// knows: the sentinels on the other side may have elected another primary by then. What counts is when the last bytes
// of a link arrived at this machine, whether or not the process had time to read them. A process that stood still for
// `patience` has answered nobody meanwhile, so it may have been replaced even if its links look alive.
// The exception is a busy period, as far as a majority of the sentinels has excused it (docs/internals/sentinel.md).
//
// Writes are accepted again once this node is confirmed as the primary: by the hellos of a majority of the sentinels,
// or by a replica that is still attached while no sentinel names another primary. Bytes sent before the cut can arrive
// after it, so a confirmation takes two signs on the same connection, at least kApart apart.
//
// A primary that knows no sentinel never refuses writes, because nobody could replace it. See
// docs/internals/replication.md, "An isolated primary".
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/hello/hello.h"
#include "common/hello/pulse.h"
#include "common/time/clock.h"

namespace holdfast::node {

class IsolationGuard {
 public:
  static constexpr Seconds kApart{1};
  static constexpr Millis kChatter{1200};       // a live peer sends something at least this often
  static constexpr Seconds kForget{60};         // forget a sentinel that is silent for this long while others are heard
  static constexpr size_t kMaxSentinels = 256;  // keep the newest ones

  // A client connection, and when its last bytes arrived at this machine.
  struct Sign {
    uint64_t link = 0;
    Instant heard;
  };

  enum class Cause : uint8_t { silence, standstill };
  struct Report {
    bool refusing = false;
    Cause cause = Cause::silence;
    Nanos lasted{0};  // of the present refusal
    uint64_t times = 0;
    Nanos total{0};                   // of all refusals
    size_t sentinels = 0, heard = 0;  // sentinels known, and heard within `patience`
  };

  // Starts to guard this node as a primary. A `patience` of zero stops it (a replica, or the option is off).
  void watch(Nanos patience, Instant now);

  // Processes a hello that a sentinel published on this node, in either role. `names_us`: its primary has our address.
  void hello(const Hello& hello, const Sign& on, bool names_us, Instant now);
  // Evaluates the latest signs of all links in sentinel_links() and of the attached replicas.
  // `serving` is false while the sentinels get only -BUSY.
  void look(std::span<const Sign> sentinels, std::span<const Sign> replicas, Instant now, bool serving = true);
  // Notes up to when a sentinel has excused this node's silence. Call it before look().
  void excuse(const PulseRequest& request, Instant now);
  std::vector<uint64_t> sentinel_links() const;  // the links that look() needs signs of

  bool watching() const { return patience_ > Nanos(0); }
  bool refusing() const { return refusing_since_.has_value(); }
  // Returns until when writes are accepted without another look(). Instant::max(): forever; Instant::min(): refused.
  Instant good_until() const;
  Report report(Instant now) const;

 private:
  // Whether a peer was heard twice, at least kApart apart, since writes are refused.
  struct Voucher {
    std::optional<Instant> since;
    bool given = false;
    void say(Instant now);
    void take_back() { *this = {}; }
  };
  // A peer that can confirm this node as the primary. Its confirmation expires after a silence of `patience_`.
  struct Peer {
    uint64_t link = 0;
    Instant heard{};
    Voucher vouches{};
  };
  struct Sentinel : Peer {
    RunId id{};
    Endpoint address{};
    bool names_another = false;
    Instant excused{};
  };
  // The address by which a group knows this node. It is not one of the machine's own where packets are redirected.
  struct Name {
    std::string group;
    Endpoint address;
    uint64_t epoch = 0;
  };

  Sentinel& sentinel(const Hello& hello, Instant now);
  bool calls_us(const Hello& hello);
  void hear(Peer& peer, Instant heard, Instant now) const;
  void note_replicas(std::span<const Sign> signs, Instant now);
  void forget_silent(Instant now);
  bool vouched_for(Instant now) const;
  bool silent(Instant heard, Instant now) const { return now - heard >= patience_; }
  size_t majority() const { return sentinels_.size() / 2 + 1; }
  Instant reached_by_majority(Instant Sentinel::* time) const;
  Instant last_contact() const;
  Instant last_answer() const;
  void refuse(Cause cause, Instant now);
  void end_refusal(Instant now);

  Nanos patience_{0};
  Instant contact_{};  // the start, or the last sign of a replica
  Instant last_look_{};
  std::vector<Sentinel> sentinels_;  // by age
  std::vector<Peer> replicas_;
  std::vector<Name> names_;
  std::optional<Instant> refusing_since_;
  Cause cause_ = Cause::silence;
  uint64_t times_ = 0;
  Nanos total_{0};
};

}  // namespace holdfast::node
