// Serves clients: listens, accepts them, hands their requests to a RequestHandler and sends the replies. Executor
// thread only.
//
// Turn (turn.h) decides when things happen, Connection (connection.h) handles one client. This class has what all
// clients share, which commands may use too: settings, users, channels, limits, pauses, the reply gate.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "common/access/denial_log.h"
#include "common/access/users.h"
#include "common/base/result.h"
#include "common/command/command_table.h"
#include "common/net/timer.h"
#include "common/server/acl_file.h"
#include "common/server/certificate_logins.h"
#include "common/server/channel_addresses.h"
#include "common/server/server_settings.h"
#include "common/server/socket_memory.h"
#include "common/session/client_memory.h"
#include "common/session/client_totals.h"
#include "common/session/pauses.h"
#include "common/session/pubsub.h"
#include "common/session/reply_gate.h"
#include "common/session/request_handler.h"
#include "common/session/session.h"
#include "common/time/clock.h"

namespace boost::asio {
class io_context;
}
namespace holdfast::net {
class Encryption;
class Listener;
class Transport;
}  // namespace holdfast::net

namespace holdfast::server {

class Activity;
class Connection;
class Turn;

class Server {
 public:
  Server(boost::asio::io_context& io, const Clock& clock, RequestHandler& handler);
  ~Server();
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  ServerSettings settings;
  CertificateLogins certificate_logins{*this};
  ServerStats stats;
  ClientMemory client_memory;  // counted under maxmemory-clients
  OutputMemory output_memory;
  SocketMemory socket_memory;
  resp::MemoryRoom* memory_room = nullptr;  // If set before clients connect, it limits their requests and replies.
  PubSub pubsub{output_memory};
  ChannelAddresses channel_addresses;
  access::Users users;
  // Returns whether the client has logged in or need not. Removing the password admits connected clients as well.
  bool admits(const Session& session) const { return session.authenticated || users.open_to_all(); }
  void log_out(Session& session) const { session.log_in(users.default_user(), users.open_to_all()); }
  // Returns whether protected mode refuses clients from other hosts. They get this reply.
  bool protects() const { return settings.protected_mode && users.default_user()->nopass(); }
  static const std::string_view kProtectedModeReply;
  access::DenialLog denials;
  // The file for ACL LOAD and SAVE; null if there is none.
  const AclFile* acl_file() const { return acl_file_; }
  void use_acl_file(const AclFile& file) { acl_file_ = &file; }

  // Listens on all these addresses instead of the former ones; one with a leading '-' may be unavailable. On failure
  // the former ones stay. No addresses or port 0: no TCP.
  Result<> listen_tcp(const std::vector<std::string>& addresses, uint16_t port, int backlog);
  // The same for TLS clients, beside the other port. `encryption` must outlive the server.
  Result<> listen_tls(const std::vector<std::string>& addresses, uint16_t port, int backlog,
                      net::Encryption& encryption);
  Result<> listen_unix(const std::string& path, unsigned permissions, int backlog);
  bool listens() const { return !tcp_.listeners.empty() || !tls_.listeners.empty() || unix_listener_ != nullptr; }
  void stop_listening();

  // Serves a client that is connected already.
  void adopt(std::unique_ptr<net::Transport> transport);
  // Ends a client without closing its socket. `receiver` gets the socket once the replies have been sent, unless the
  // connection fails first. Requests after the current one are dropped. Returns false for all but direct, normal clients.
  bool detach(Session& session, std::function<void(std::unique_ptr<net::Transport>)> receiver);
  // Detaches a TCP client in the same way, and then serves each channel that it opens as a client (common/trunk).
  bool make_trunk(Session& session);
  size_t trunk_count() const;
  uint64_t channel_buffer_bytes() const;       // input that would be in the kernel if each channel were a socket
  void limit_channel_windows(uint64_t bytes);  // see link::WindowBudget

  // Sets io-threads, which counts the executor. Above 1, the other threads serve the clients' sockets. Clients that
  // are already connected stay on their threads.
  void use_io_threads(unsigned threads);
  bool io_threads_active() const;
  std::vector<size_t> io_thread_clients() const;  // for each thread but the executor

  // Clients by id, in the order they came.
  const std::map<uint64_t, Connection*>& connections() const { return connections_; }
  Session* find(uint64_t id);
  Session* find_by_client_id(uint64_t client_id);
  // Returns false if another client has this ID. It must be beyond those that next_client_id() can reach.
  bool set_client_id(Session& session, uint64_t client_id);
  // Returns what the clients take: now, or where they are many, as it was within the last two seconds.
  ClientTotals client_totals() const;
  uint64_t next_client_id() { return next_id_++; }

  // Sets a hook that runs at the end of a turn, before replies are sent: it writes the log.
  void on_turn_end(std::function<void()> hook);
  // Requests an end for this turn: the hook runs, then all clients' replies are sent. (Scheduling output requests one
  // by itself.)
  void request_turn_end();
  // For that hook: returns how long this turn has executed requests.
  Nanos turn_time() const { return now_ - turn_began_; }
  void begin_turn() { turn_began_ = now_; }  // for Turn
  // Serves other clients for a moment. For commands and loads that take long.
  void serve_meanwhile();
  // Makes each turn clear the command that `activity` shows.
  void report_to(Activity& activity);

  ReplyGate& gate() { return gate_; }
  void release_gate(uint64_t offset);
  // Disconnects the clients that wait at the gate, without a reply: what they wait for may never be safe (a failed fsync).
  // Returns how many.
  size_t disconnect_waiting();
  // Has messages and late replies to clients wait at the gate as from the end of this turn on, for disconnect_waiting().
  void mark_output();
  bool any_at_gate() const;

  // Sets a hook that is called before the reply to an executed write is sent. If it returns false, the client is
  // disconnected instead, since neither "done" nor "not executed" can be said any more.
  void on_acknowledge(std::function<bool()> hook) { acknowledge_hook_ = std::move(hook); }
  bool may_acknowledge() const { return !acknowledge_hook_ || acknowledge_hook_(); }
  // Disconnects all clients with an unsent reply to an executed write, whatever it waits for. Returns how many.
  size_t disown_writes();

  // Sets maxmemory-clients in bytes; 0 is no limit. Disconnects clients at once if they exceed it.
  void limit_client_memory(uint64_t bytes);
  // Counts the session's memory anew, and disconnects the largest clients while all of them together exceed the limit.
  // Does nothing without a limit.
  void count_memory(Session& session) {
    if (client_memory.limited()) recount_memory(session);
  }

  // Reduces the output that waits for clients to `most` bytes, if possible: sends what they take, then disconnects those
  // that stand still, with the most output first. For a node whose data would have to make room for that output.
  void shed_output(size_t most);

  // See Pauses.
  using Pause = server::Pause;
  using PausePurpose = server::PausePurpose;
  void pause(Pause mode, Instant until, PausePurpose purpose = PausePurpose::client) {
    pauses_.begin(mode, until, purpose);
  }
  void unpause(PausePurpose purpose = PausePurpose::client) { pauses_.end(purpose); }
  Pause paused() const { return pauses_.strictest(); }
  // Hands the session's request over again when the pause ends. For a handler that answered retry_later because of a
  // pause.
  void hold_until_unpaused(Session& session);
  // Sets a hook that the event loop runs whenever no pause is left.
  void on_unpause(std::function<void()> hook) { unpause_hook_ = std::move(hook); }
  // Runs that hook after something other than a pause has held clients back.
  void go_on_after_hold();
  // For a handler that answered retry_later so that other work comes first. The requests are handed over again in their
  // order, except that the client with the ID `last` goes last.
  void defer(Session& session);
  void release_deferred(uint64_t last);

  Instant now() const { return now_; }  // of the current event
  Instant refresh_now();
  const Clock& clock() const { return clock_; }
  bool stopped() const;  // the loop has been told to end
  boost::asio::io_context& io() { return io_; }
  RequestHandler& handler() { return handler_; }

  // Closes a client that sent an HTTP request, without a reply, and logs it once a minute at most.
  void refuse_http(Session& session);
  // Serves a client of the plain port that has begun a TLS handshake as one of the TLS port: nodes that know only one port
  // of each other, or clients of a sentinel that names one, reach it either way. `fd` stays the caller's, to close.
  // Returns false if there is no TLS port.
  bool accept_encrypted(int fd, std::string_view received);
  // Logs that this client speaks TLS at a port that does not.
  void tell_of_tls(const Session& session);

  // The commands that COMMAND lists.
  void set_commands(const std::vector<command::CommandInfo*>* commands) { commands_ = commands; }
  const std::vector<command::CommandInfo*>& commands() const { return *commands_; }

  const OutputLimit& output_limit(ClientType type) const;

 private:
  using Listeners = std::vector<std::unique_ptr<net::Listener>>;
  struct TcpAddresses {
    std::vector<std::string> addresses;
    uint16_t port = 0;
    int backlog = 0;
  };
  struct TcpPort {
    TcpAddresses where;
    Listeners listeners;
    net::Encryption* encryption = nullptr;  // null: a plain port
  };

  Result<> listen(TcpPort& on, const TcpAddresses& where);
  Result<> open_tcp(const TcpAddresses& where, net::Encryption* encryption, Listeners& opened);
  void accept_encrypted(int fd, std::string_view received, net::Encryption& encryption);
  void release_held();
  size_t places_taken() const;  // of maxclients
  void find_departed();
  void accepted(std::unique_ptr<net::Transport> transport, bool unix_socket);
  void closed(Connection& connection);
  void recount_memory(Session& session);
  void evict_clients(const Session* executing);
  void start_housekeeping();
  void housekeep(size_t most);

  boost::asio::io_context& io_;
  const Clock& clock_;
  RequestHandler& handler_;
  Instant now_, turn_began_;
  ReplyGate gate_;
  std::unique_ptr<Turn> turn_;
  TcpPort tcp_, tls_;
  std::unique_ptr<net::Listener> unix_listener_;
  std::map<uint64_t, Connection*> connections_;
  std::set<uint64_t>
      departed_;  // IDs of connections that are about to be closed, and no longer count toward maxclients
  Instant find_departed_at_{};
  std::map<uint64_t, uint64_t> ids_by_client_id_;  // where the two differ
  uint64_t next_id_ = 1;
  const AclFile* acl_file_ = nullptr;
  std::function<bool()> acknowledge_hook_;
  Pauses pauses_;
  std::vector<uint64_t> held_by_pause_;
  std::vector<uint64_t> deferred_;
  std::function<void()> unpause_hook_;
  net::Timer housekeeping_timer_;
  Instant stall_began_, stall_ended_;            // the last time that this timer was very late
  uint64_t housekept_ = 0;                       // the last client that housekeeping saw in this round
  ClientTotals gathered_, last_totals_;          // in this round of housekeeping, and in the one before
  std::optional<Instant> http_told_, tls_told_;  // when it was last logged
  const std::vector<command::CommandInfo*>* commands_ = nullptr;
};

}  // namespace holdfast::server
