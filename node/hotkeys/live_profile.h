// What HOTKEYS LIVE reports: the heaviest keys, commands and clients of consecutive intervals. Pure.
//
// All observers share one profile, and the node keeps no state for any of them. A request ends the current interval, and each observer
// fetches the intervals after the last one that it has seen. The profile ends by itself when the requests stop.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "common/time/clock.h"
#include "node/hotkeys/key_name.h"
#include "node/hotkeys/ranking.h"

namespace holdfast::node::hotkeys {

struct ClientName {
  std::string address, name;
};

struct Interval {
  struct Key {
    KeyName name;
    Cost cost;
    // The client that made most of the calls, if one did. The port is "*" for several connections with the same host and name.
    ClientName client;
    uint64_t client_calls = 0;
  };
  struct Command {
    std::string_view name;
    Cost cost;
  };
  struct Client {
    ClientName name;
    Cost cost;
  };

  uint64_t number = 0;
  Nanos duration{0}, executor_time{0};
  Cost total;
  std::vector<Key> keys;
  std::vector<Command> commands;
  std::vector<Client> clients;
};

class LiveProfile {
 public:
  static constexpr size_t kRows = 64;  // for each metric, in each list of an interval
  static constexpr size_t kIntervals = 16;
  // Without a minimum, a burst of requests could push out an interval before the other observers have seen it.
  static constexpr Millis kShortestInterval{250};
  static constexpr Seconds kLease{10};

  // `number` must be above those of all earlier profiles' intervals. `executor_time` is the CPU time of the executor so far.
  LiveProfile(uint64_t number, Instant now, Nanos executor_time)
      : newest_(number), began_(now), last_tick_(now), executor_time_(executor_time) {}

  // Adds to a client's cost, and returns a value that identifies its host and name. `address()` is called only for a new client.
  template <class Address>
  uint64_t add_client(uint64_t id, std::string_view name, const Cost& cost, const Address& address) {
    Source& client = clients_.add(id, cost, [&] { return Source{{address(), ""}}; });
    name = name.substr(0, kMaxNameBytes);
    if (client.pool == 0 || client.name.name != name) rename(client, name);
    return client.pool;
  }
  // `name` must outlive the profile.
  void add_command(uint64_t id, std::string_view name, const Cost& cost);
  // Divides the cost evenly among the keys. `pool` is the result of add_client().
  void add_keys(const UsedKeys& keys, const Cost& cost, uint64_t client, uint64_t pool);

  // Renews the lease, and ends the current interval unless it has only just begun.
  void observe(Instant now, Nanos executor_time);
  // Returns false once the lease has run out. A stall counts for at most a second, because the observers' requests are waiting
  // behind it, and the command that caused it is what they are looking for.
  bool tick(Instant now);

  uint64_t newest() const { return newest_; }
  const std::deque<Interval>& intervals() const { return intervals_; }  // the oldest first

 private:
  // Finds the client or pool that makes most of a key's calls, with Misra-Gries counters. The calls are exact for up to three of them,
  // and otherwise too low by at most a quarter of all.
  struct Majority {
    struct Candidate {
      uint64_t id = 0, last_client = 0;
      uint32_t credit = 0, calls = 0;
    };
    void vote(uint64_t id, uint64_t client);
    const Candidate* winner(uint64_t all_calls) const;  // null if none has more than half

    std::array<Candidate, 3> candidates{};
  };
  struct Source {
    ClientName name;
    uint64_t pool = 0;
  };
  struct TrackedKey {
    KeyName name;
    Majority client{}, pool{};
  };

  static void rename(Source& client, std::string_view name);
  Interval::Key summary_of(const TrackedKey& key, const Cost& cost) const;

  uint64_t newest_;
  Instant began_, last_tick_;
  Nanos executor_time_, unobserved_{0};
  Cost total_;
  Ranking<TrackedKey> keys_;
  Ranking<std::string_view> commands_;
  Ranking<Source> clients_;
  std::deque<Interval> intervals_;
};

}  // namespace holdfast::node::hotkeys
