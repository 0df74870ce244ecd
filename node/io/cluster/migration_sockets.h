// MIGRATE's connections to other servers: blocking exchanges with a timeout for each step, over sockets that are cached
// for a while after use.
//
// Executor thread only. Closes a connection that failed or that has sent unexpected data. The peer may have closed a
// cached connection: the exchange is then repeated once on a new one, unless the peer has accepted a key already.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "common/resp/reply.h"
#include "node/engine/migration_peers.h"

namespace holdfast::net {
class Encryption;
}

namespace holdfast::node {

class MigrationSockets final : public MigrationPeers {
 public:
  static constexpr size_t kMaxCached = 64;
  static constexpr Seconds kIdleLife{10};

  explicit MigrationSockets(const Clock& clock);
  ~MigrationSockets() override;

  // Encrypts connections from now on (tls-cluster); null: not.
  void use_encryption(net::Encryption* encryption);

  MigrationResult migrate(const Migration& migration) override;
  size_t cached_connections() const override { return peers_.size(); }
  // Closes connections that have not been used for kIdleLife. To be called now and then.
  void tick();

 private:
  class Connection;
  struct Attempt {
    MigrationResult result;
    bool timed_out = false;
    bool reusable = false;
  };
  std::unique_ptr<Connection> open(const Migration& migration) const;
  Attempt exchange(Connection& peer, const Migration& migration) const;
  void keep(const std::string& name, std::unique_ptr<Connection> peer);

  const Clock& clock_;
  net::Encryption* encryption_ = nullptr;
  std::map<std::string, std::unique_ptr<Connection>> peers_;  // by "host:port"
};

}  // namespace holdfast::node
