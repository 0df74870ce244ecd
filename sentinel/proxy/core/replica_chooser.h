// Decides which node serves each client of the read port, and when a client moves to another one. Pure.
//
// The sentinels only supply addresses. Everything else comes from the nodes' replies to PROXY STATUS, so the choice stays
// current while no sentinel responds. See docs/internals/proxy.md.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/endpoint.h"
#include "sentinel/proxy/core/primary_progress.h"

namespace holdfast::sentinel::proxy {

class Fields;

enum class Standing : uint8_t {
  // These nodes get clients, in this order of preference.
  in_sync,
  busy,  // a replica in a slow read. Its clients wait, so that slow reads do not spill over to the primary.
  primary,
  detached,  // it has recent data, but does not follow the primary, or waits for its disk
  // These do not.
  down,
  behind,
  unavailable,
  unannounced,
  unsupported,  // it cannot refuse the writes of a single connection
};
inline constexpr std::array<std::string_view, 9> kStandings = {
    "in_sync", "busy", "primary", "detached", "down", "behind", "unavailable", "unannounced", "unsupported"};
inline std::string_view name_of(Standing standing) { return kStandings.at(static_cast<size_t>(standing)); }
inline bool serves(Standing standing) { return standing < Standing::down; }

class ReplicaChooser {
 public:
  static constexpr size_t kMaxReplicas = 32;
  static constexpr Seconds kForgetAfter{30};  // a node that the responding sentinels no longer list
  static constexpr Seconds kFirstReplies{1};  // the first clients wait this long for the status of all nodes
  static constexpr Seconds kSettled{2};       // only a standing that has lasted this long rebalances clients
  static constexpr Seconds kLate{2};          // after this silence, new clients avoid a node that is not down yet
  static constexpr Millis kAfterRefusal{500};
  static constexpr Seconds kRebalanceAfterRefusal{30};

  struct Node {
    Standing standing = Standing::down;
    Instant since;  // it has had that standing
    size_t clients = 0;
    std::optional<link::NodeStatus> status;  // empty if the last question failed
    bool unsupported = false, behind = false;
    Instant listed;
    std::optional<Instant> answered;  // when the last question with an outcome was asked
    std::optional<Instant> silent_since, busy_at, refused_at;
    uint64_t last_turn = 0;  // when it last got a client
    uint64_t lot = 0;        // differs between proxies, and decides which node gets an odd client

    void describe(Fields& field);
  };

  ReplicaChooser(std::string zone, Millis max_lag, uint64_t seed)
      : zone_(std::move(zone)), seed_(seed), progress_(max_lag) {}

  // --- Events. They take effect with update(). Addresses must be among nodes(), except in listed().
  void listed(const std::optional<Endpoint>& primary, const std::vector<Endpoint>& replicas, Instant now);
  void asked(const Endpoint& address, Instant now);
  void heard(const Endpoint& address, const link::NodeStatus& status, Instant asked_at, Instant now);
  void failed(const Endpoint& address, bool unsupported, Instant now);
  void runs_slow_read(const Endpoint& address, Instant now) { nodes_.at(address).busy_at = now; }
  void refused_client(const Endpoint& address, Instant now) { nodes_.at(address).refused_at = now; }
  void add_client(const Endpoint& address);
  void remove_client(const Endpoint& address) { --nodes_.at(address).clients; }
  // A node is down once it has been silent for `down_after`.
  void update(Millis down_after, Instant now);
  void forget_unlisted();  // except for nodes with clients

  // --- Decisions.
  std::optional<Endpoint> choose(Instant now) const;  // for a client without a node
  // Returns whether the node has outlived a link that was lost at that time, or nothing if that is not known yet.
  std::optional<bool> survived(const Endpoint& address, Instant lost_at) const;
  // Returns whether a client must leave immediately. A `pinned` one is disconnected by that, so it waits for a silent node.
  bool must_leave(const Endpoint& address, bool pinned, Instant now) const;
  // Returns the node to which a client that came at `placed_at` should move when that is convenient.
  std::optional<Endpoint> rebalance(const Endpoint& address, Instant placed_at, Instant now) const;
  // Returns the node whose cursors have this tag, unless clients should avoid it.
  std::optional<Endpoint> owner_of_cursor(uint64_t tag, Instant now) const;
  bool is_detached(const Endpoint& address) const { return nodes_.at(address).standing == Standing::detached; }
  bool refuses_clients(const Endpoint& address, Instant now) const;
  bool is_unsupported() const;  // by the whole group

  const std::map<Endpoint, Node>& nodes() const { return nodes_; }

  void describe(Fields& field);  // see saved_state.cc

 private:
  bool is_forgotten(const Node& node) const { return last_listed_ - node.listed > kForgetAfter; }
  Standing reported_standing(const Endpoint& address, const Node& node) const;
  std::pair<Standing, bool> rank_of(const Node& node) const;  // lower is better

  const std::string zone_;
  uint64_t seed_;
  PrimaryProgress progress_;
  std::map<Endpoint, Node> nodes_;
  std::optional<Endpoint> primary_;
  Instant first_listed_, last_listed_;
  uint64_t turns_ = 0;
};

}  // namespace holdfast::sentinel::proxy
