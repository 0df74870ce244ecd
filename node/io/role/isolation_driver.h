// Drives the isolation guard (node/role/isolation_guard.h): passes it the times at which sentinels and replicas
// were last heard, from the kernel's data, and reports whether writes are accepted. Executor thread only; does not
// block.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstddef>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "common/hello/hello.h"
#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/replication/config.h"
#include "node/role/isolation_guard.h"

namespace holdfast::node {

class IsolationDriver {
 public:
  struct Environment {
    boost::asio::io_context& io;
    const Clock& clock;
    const ReplicationConfig& config;
    std::function<bool()> is_primary;
    std::function<std::vector<const server::Session*>()> replicas;
    std::function<void()> ask_replicas;     // requests acknowledgements, as signs of life
    std::function<size_t()> disown_writes;  // see ReplicationHost
  };

  explicit IsolationDriver(Environment environment) : env_(std::move(environment)), timer_(env_.io) {}

  // To be called when the settings or the role may have changed.
  void update();
  // To be called when a client has published a hello on __sentinel__:hello. `names_us`: the hello's primary has an
  // address of this node.
  void heard(const server::Session& session, const Hello& hello, bool names_us);
  void closed(const server::Session& session) {
    if (!sentinels_.empty()) sentinels_.erase(session.id);
  }

  // Returns whether writes are refused because this primary is isolated and may have been replaced. Checks the links
  // only if the last result may have changed.
  bool refuses(Instant now) { return now >= good_until_ && (guard_.refusing() || look(now)); }
  // Returns whether the reply to a write may be sent now. Reads the clock.
  bool may_acknowledge() { return good_until_ == Instant::max() || !refuses(env_.clock.now()); }

  // Returns lines for INFO, each with CRLF; empty while the guard is off.
  std::string info() const;

 private:
  bool look(Instant now);
  void after(bool refused, Instant now);
  void arm_timer();

  Environment env_;
  IsolationGuard guard_;
  std::map<uint64_t, const server::Session*> sentinels_;  // clients that have published a hello, by connection ID
  Instant good_until_ = Instant::max();
  boost::asio::steady_timer timer_;
};

}  // namespace holdfast::node
