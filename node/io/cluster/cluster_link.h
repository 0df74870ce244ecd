// One connection of the cluster bus: connects, or takes over what a listener has accepted, and moves whole messages.
//
// What is sent together leaves together, at the next flush(). Memory grows with what has arrived, never with a length that a
// message announces. Executor thread only; no callback runs inside a call of the owner, look_for_end() aside, nor after
// close().
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/net/encryption.h"
#include "common/net/resolver.h"
#include "common/net/socket.h"
#include "common/net/stream.h"
#include "node/cluster/core/actions.h"
#include "node/cluster/core/cluster.h"
#include "node/cluster/wire/message.h"

namespace holdfast::node {

class ClusterLink final : public std::enable_shared_from_this<ClusterLink>, private net::StreamEvents {
 public:
  class Owner {
   public:
    virtual void link_up(ClusterLink& link, const std::string& local_ip) = 0;  // of those that we connect
    virtual void link_down(ClusterLink& link, cluster::LinkEnd how) = 0;       // it is dead then
    virtual void heard(ClusterLink& link) = 0;                                 // some bytes have come
    virtual void received(ClusterLink& link, const cluster::Message& message) = 0;
    virtual void no_message(const std::string& peer) = 0;  // what came is none: the link ends

   protected:
    ~Owner() = default;
  };

  ClusterLink(boost::asio::io_context& io, cluster::LinkId id, Owner& owner);
  ~ClusterLink();
  ClusterLink(const ClusterLink&) = delete;
  ClusterLink& operator=(const ClusterLink&) = delete;

  // Exactly one of these, once. `host`: an address or a name.
  void connect(const std::string& host, uint16_t port, const std::string& source_ip, net::Encryption* encryption);
  void adopt(std::unique_ptr<net::Transport> transport);

  void send(std::shared_ptr<const std::string> bytes);
  void flush();
  void close();
  // An end that came together with the last bytes raises no event: to be called now and then.
  void look_for_end();

  cluster::LinkId id() const { return id_; }
  size_t unsent_bytes() const { return unsent_bytes_; }
  size_t memory_bytes() const;

 private:
  using Tcp = boost::asio::ip::tcp;

  void resolve(const std::string& host, uint16_t port);
  void try_next(cluster::LinkEnd how);
  void connected();
  void encrypt(int fd, net::Encryption& encryption);
  void open_stream(std::unique_ptr<net::Transport> transport);
  void readable() override;
  void writable() override { flush(); }
  bool receive();
  bool take_message();
  void end(cluster::LinkEnd how);
  void go_on();
  void go_on_later();

  boost::asio::io_context& io_;
  const cluster::LinkId id_;
  Owner* owner_;  // null after close()
  net::Resolver resolver_;
  std::vector<Tcp::endpoint> endpoints_;  // to try, the next one last
  std::string host_, source_ip_;
  net::Socket socket_;  // until it is connected
  net::Encryption* encryption_ = nullptr;
  std::optional<net::Encryption::HandshakeId> handshake_;  // under way
  std::unique_ptr<net::Stream> stream_;
  std::optional<std::string> up_at_;     // the local address of a connection that the owner has not heard of yet
  std::optional<cluster::LinkEnd> end_;  // the same for the end
  bool greeted_ = false;                 // a whole message has come
  bool quiet_ = false;                   // everything has been read, but perhaps for the end

  std::string input_;
  size_t taken_ = 0;   // of input_
  size_t needed_ = 0;  // for the next message; 0: not known
  std::deque<std::shared_ptr<const std::string>> output_;
  size_t sent_ = 0;  // of the first
  size_t unsent_bytes_ = 0;
};

}  // namespace holdfast::node
