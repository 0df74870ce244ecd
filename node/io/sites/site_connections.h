// The connections of all site links: those that this node has dialed, and the clients that have sent SITE HELLO.
// Executor thread only.
//
// Their events wait until the driver calls deliver(), because the event loop also runs within scripts and loads.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/server/server.h"
#include "node/io/sites/peer_dial.h"
#include "node/options/site_settings.h"
#include "node/sites/site_machine.h"

namespace holdfast::node {

class SiteConnections {
 public:
  // The event loop calls `wake` when there is something to deliver.
  SiteConnections(server::Server& server, std::function<void()> wake);

  // A connection to an address that is no longer listed ends at the next delivery.
  void set_peers(const std::vector<SitePeer>& peers);
  // Takes over a client that has sent SITE HELLO. None of its further requests is executed.
  void adopt(server::Session& session, std::string_view greeting);
  void deliver(sites::SiteMachine& machine);

  // --- See SiteEnvironment.
  sites::ConnectionId dial(std::string_view peer, DialedConnection::Options options, std::string greeting);
  void send(sites::ConnectionId id, std::string_view message);
  bool has_room(sites::ConnectionId id) const;
  void close(sites::ConnectionId id);
  void close_all();

  // --- Shutdown.
  // Ends the output to all callers, and discards further input from these peers. Each of them closes its other connection
  // once it has read to the end, which confirms that it has merged everything.
  void finish(const std::vector<std::string>& peers);
  bool finishing() const;
  // Delivers nothing but disconnections.
  void report_closed(sites::SiteMachine& machine);

  size_t input_buffer_bytes() const;
  uint64_t sent_bytes() const { return sent_bytes_; }
  uint64_t received_bytes() const { return received_bytes_; }

 private:
  struct Dialed {
    std::string peer;
    std::unique_ptr<PeerDial> dial;
    Instant retry_at{};  // for a message that the machine could not take
    bool finishing = false;
    bool closed = false;  // It is kept until the machine no longer refers to its input.
  };
  struct Caller {
    uint64_t session = 0;
    std::optional<std::string> greeting;  // until the machine has it
    bool refused = false;
    bool finishing = false;
  };

  void deliver_greetings(sites::SiteMachine& machine);
  void deliver_messages(sites::SiteMachine& machine, sites::ConnectionId id, Dialed& dialed);
  void report_lost_callers(sites::SiteMachine& machine);
  bool is_listed(const Dialed& dialed) const;
  server::Session* open_session(sites::ConnectionId id) const;  // null if it is closing or closed

  server::Server& server_;
  const std::function<void()> wake_;
  std::map<std::string, std::shared_ptr<PeerAddresses>, std::less<>> addresses_;
  std::map<sites::ConnectionId, Dialed> dialed_;
  std::map<sites::ConnectionId, Caller> callers_;
  sites::ConnectionId last_id_ = 0;
  uint64_t sent_bytes_ = 0, received_bytes_ = 0;
};

}  // namespace holdfast::node
