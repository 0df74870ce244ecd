// The connections of the cluster bus: listens, connects, and carries messages of the links that its owner numbers.
//
// Knows no members and decides nothing but this: a link whose output grows beyond a limit is closed. Executor thread only; the
// handler is never called from inside a call, tick() aside.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "common/net/encryption.h"
#include "common/net/listener.h"
#include "common/time/clock.h"
#include "node/cluster/core/cluster.h"
#include "node/io/cluster/cluster_link.h"

namespace holdfast::node {

class ClusterBus final : private ClusterLink::Owner {
 public:
  class Handler {
   public:
    // Returns the number of an accepted link.
    virtual cluster::LinkId accepted(const std::string& peer_ip, const std::string& local_ip) = 0;
    virtual void link_up(cluster::LinkId link, const std::string& local_ip) = 0;
    virtual void link_down(cluster::LinkId link, cluster::LinkEnd how) = 0;
    virtual void heard(cluster::LinkId link) = 0;  // some bytes have come
    virtual void received(cluster::LinkId link, const cluster::Message& message) = 0;

   protected:
    ~Handler() = default;
  };

  struct Options {
    std::string source_ip;                  // of our connections; empty: the system's choice
    net::Encryption* encryption = nullptr;  // null: none
    uint64_t most_unsent_bytes = 0;         // of a link; 0: no limit
  };

  ClusterBus(boost::asio::io_context& io, const Clock& clock, Handler& handler);
  ~ClusterBus();

  void configure(const Options& options) { options_ = options; }  // links keep what they began with
  Result<> listen(const std::vector<std::string>& addresses, uint16_t port, int backlog);
  uint16_t port() const { return listeners_.empty() ? uint16_t{0} : listeners_.front()->port(); }

  void connect(cluster::LinkId link, const std::string& host, uint16_t port);
  void close(cluster::LinkId link);
  // Sends soon, with all else that is sent in this turn. Does nothing if the link has ended.
  void send(cluster::LinkId link, std::shared_ptr<const std::string> bytes);

  // To be called every 100 ms.
  void tick();

  size_t links() const { return links_.size(); }
  struct Buffer {
    size_t unsent_bytes = 0, memory_bytes = 0;
  };
  Buffer buffer(cluster::LinkId link) const;
  size_t memory_bytes() const;
  uint64_t closed_over_limit() const { return closed_over_limit_; }

 private:
  void link_up(ClusterLink& link, const std::string& local_ip) override { handler_.link_up(link.id(), local_ip); }
  void link_down(ClusterLink& link, cluster::LinkEnd how) override;
  void heard(ClusterLink& link) override { handler_.heard(link.id()); }
  void received(ClusterLink& link, const cluster::Message& message) override { handler_.received(link.id(), message); }
  void no_message(const std::string& peer) override;

  void accept(int fd);
  void introduce(std::unique_ptr<net::Transport> transport);
  std::shared_ptr<ClusterLink> find(cluster::LinkId link) const;
  void flush();

  boost::asio::io_context& io_;
  const Clock& clock_;
  Handler& handler_;
  Options options_;
  std::vector<std::unique_ptr<net::Listener>> listeners_;
  std::map<cluster::LinkId, std::shared_ptr<ClusterLink>> links_;
  std::vector<cluster::LinkId> to_flush_;
  uint64_t closed_over_limit_ = 0;
  Instant told_;                                                // of strangers
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // pending handlers check it
};

}  // namespace holdfast::node
