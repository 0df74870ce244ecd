// Gives the proxy's clients channels on shared trunks, and dials those when they are first needed. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <compare>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/net/connector.h"
#include "common/net/resolver.h"
#include "common/trunk/trunks.h"
#include "sentinel/proxy/core/fields.h"
#include "sentinel/proxy/io/trunk_dial.h"

namespace holdfast::sentinel::proxy {

class TrunkPool {
 public:
  // Clients with the same key share a trunk.
  struct Key {
    Endpoint node;
    std::string source_address;
    bool encrypted = false;
    bool for_reads = false;
    bool stays = false;  // The trunk cannot be passed to a new process, because it or its clients use TLS.

    auto operator<=>(const Key&) const = default;
    void describe(Fields& field);  // see server_takeover.cc
  };
  // Gets a channel, null if the link needs a socket of its own, or why the node could not be reached.
  using Done = std::function<void(Result<std::unique_ptr<net::Transport>>)>;
  using Request = std::shared_ptr<Done>;  // Destroying it cancels the request.

  TrunkPool(boost::asio::io_context& io, const Clock& clock, uint64_t max_memory, std::function<void()> request_turn);

  // `done` is called from the event loop. `options` describe the connection of a new trunk.
  [[nodiscard]] Request request(const Key& key, const net::Connector::Options& options, Done done);
  // Gives later links to this node new trunks, because the present ones may be stalled or lead to its former host.
  void distrust(const Endpoint& node, bool for_reads);
  void forget_refusal(const Endpoint& node);  // It may have been restarted with another version.
  void sweep();                               // call it regularly

  trunk::Trunks& trunks() { return trunks_; }

  // --- A takeover.
  struct Passed {
    Key key;
    std::shared_ptr<trunk::Trunk> trunk;
  };
  std::vector<Passed> passable() const;
  // A trunk that `takes_channels` is used for later links with the same key.
  std::shared_ptr<trunk::Trunk> add(const Key& key, std::unique_ptr<net::Transport> transport, bool takes_channels);

 private:
  struct Entry {
    std::weak_ptr<trunk::Trunk> current;
    std::vector<std::weak_ptr<trunk::Trunk>> retired;
    std::unique_ptr<TrunkDial> dial;
    std::unique_ptr<net::Resolver> resolver;
    std::vector<std::weak_ptr<Done>> waiting;
    net::Connector::Options options;
    std::optional<Instant> refused_at;
  };

  void follow_name(const Endpoint& node, Entry& entry);
  void answer(const Key& key);
  void dialled(const Key& key, Result<std::unique_ptr<net::Transport>> transport);
  static void retire(Entry& entry);

  boost::asio::io_context& io_;
  const Clock& clock_;
  trunk::Trunks trunks_;
  std::map<Key, Entry> entries_;
};

}  // namespace holdfast::sentinel::proxy
