// The two sockets of one client, and the ProxiedClient between them. It moves bytes; ProxyServer decides when, and acts
// on the changes of state. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/net/connector.h"
#include "common/net/send_batch.h"
#include "common/net/socket.h"
#include "common/net/stream.h"
#include "sentinel/proxy/core/drain.h"
#include "sentinel/proxy/core/memory_budget.h"
#include "sentinel/proxy/core/proxied_client.h"
#include "sentinel/proxy/core/waiting_room.h"
#include "sentinel/proxy/io/trunk_pool.h"
#include "sentinel/proxy/proxy_options.h"

namespace holdfast::sentinel::proxy {

class Client {
 public:
  class Owner {
   public:
    virtual void serve_soon(Client& client) = 0;
    virtual MemoryBudget& memory_budget() = 0;

   protected:
    ~Owner() = default;
  };

  // Without a transport, the client only watches whether the primary serves.
  Client(boost::asio::io_context& io, Owner& owner, uint64_t id, std::unique_ptr<net::Transport> transport,
         Instant now);
  ~Client();

  bool is_real() const { return real_; }
  const std::string& origin() const { return origin_; }
  void connected(std::unique_ptr<net::Transport> transport, const ProxyOptions& options,
                 const KnownPasswords& passwords, Instant now);
  void close_node();  // and gives up connecting
  void close_client();
  bool has_client() const { return client_.stream != nullptr; }
  Instant node_heard() const { return node_heard_; }
  bool is_encrypted() const { return has_client() && client_.stream->encrypted(); }
  int node_descriptor() const { return node_.stream->fd(); }  // may be that of a trunk
  trunk::Channel* channel() const;                            // null unless its link is on a trunk
  bool node_is_silent(Instant now);                           // its host does not respond; call it regularly
  bool host_has_vanished(Seconds keepalive, Instant now);     // the same for the client's own host
  bool is_stalled_by_partition(Instant now) const;            // which has just ended

  // Read once, if there may be something and the core takes it. Return whether they have.
  bool read_client(std::span<char> buffer, Instant now);
  bool read_node(std::span<char> buffer, Instant now);
  void write(Instant now);
  // For net::SendBatch. write() must follow.
  net::SendBatch::Output output_for_batch();
  void sent_in_batch(size_t count) { batched_->take(count); }
  bool has_client_events() const { return client_.pending; }
  bool has_node_events() const { return node_.pending; }
  bool has_more_to_read() { return (client_.pending && input_to_read() > 0) || output_to_read() > 0; }
  bool has_state_to_follow() const { return core.state() != known_state || known_state == ProxiedClient::State::held; }
  // An end of the stream that arrives with the last bytes raises no event, so each socket needs one more read in the end.
  bool needs_confirmation() const { return client_.unconfirmed || node_.unconfirmed; }
  void confirm();

  void drain(Instant began, Instant now);  // call it after serving the client while the proxy is stopping
  bool finish(Instant now);                // for an ended client; returns whether its socket may be closed now

  // --- A takeover; see server_takeover.cc.
  // Returns the client's socket, followed by that of its link if that has its own and can be passed. Returns nothing if
  // the client must stay in this process. A client whose trunk is passed goes with it, even if its socket is closed.
  std::optional<std::vector<int>> passable_sockets(bool with_trunk) const;
  bool may_be_passed_without_link() const;  // and has one that has no plain socket of its own
  void describe(Fields& field);
  Result<> restore(std::string_view text, std::unique_ptr<net::Transport> link, Instant now);  // `link` may be null

  const uint64_t id;
  ProxiedClient core;
  MemoryBudget::Account memory;

  // For the owner.
  ProxiedClient::State known_state = ProxiedClient::State::held;
  std::optional<WaitingRoom::Ticket> ticket;
  std::shared_ptr<net::Connector> connector;
  TrunkPool::Request channel_request;
  bool attempting = false, interrupted = false;
  bool scheduled = false, to_confirm = false;
  bool input_paused = false;
  std::optional<Instant> resumed;  // the last time
  Instant ended;

 private:
  struct Side final : net::StreamEvents {
    explicit Side(Client& client) : client(client) {}
    void readable() override;
    void writable() override;
    void open(boost::asio::io_context& io, std::unique_ptr<net::Transport> transport);
    void close();
    net::Transfer read(std::span<char> buffer);
    bool write(ByteQueue& queue);  // returns false if the connection has failed

    Client& client;
    std::unique_ptr<net::Stream> stream;
    bool is_channel = false, pending = false, unconfirmed = false;
  };

  bool discards_input() const { return drain_ != nullptr && drain_->discards_input(); }
  // Return how many bytes to read now from the client and from the node.
  size_t input_to_read();
  size_t output_to_read() { return node_.pending && core.takes_output() ? memory.admit_output() : 0; }

  boost::asio::io_context& io_;
  Owner& owner_;
  bool real_;
  bool local_ = true;
  bool node_deaf_ = false;     // nothing more is written to it
  bool probing_ = false;       // the connection to the node has the short keepalive
  bool output_ended_ = false;  // the client has been sent the end of the stream
  std::unique_ptr<Drain> drain_;
  Instant node_heard_;
  net::HostWatch host_;
  std::string origin_ = "proxy";
  std::string certified_users_;   // A takeover does not save this, because it passes no client with TLS.
  ByteQueue* batched_ = nullptr;  // the queue of the last output_for_batch()
  Side client_{*this}, node_{*this};
};

}  // namespace holdfast::sentinel::proxy
