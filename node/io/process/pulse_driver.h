// Reports to sentinels and health checks whether the executor is busy, without its help. See docs/internals/sentinel.md.
// The executor opens and expires the pulse links, and the pulse thread serves them.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "common/http/snapshot.h"
#include "common/process/watched_thread.h"
#include "common/time/expected_wait.h"
#include "node/engine/node.h"
#include "node/engine/pulse_control.h"
#include "node/io/process/pulse_link.h"
#include "node/io/process/pulse_thread.h"

namespace holdfast::node {

class PulseDriver final : public PulseControl {
 public:
  // Must be constructed on the executor's thread, before any command is renamed.
  PulseDriver(Node& node, PulseThread& thread);
  ~PulseDriver() override { thread_.stop(); }

  Result<> adopt(server::Session& session) override;
  size_t link_count() const override;
  std::vector<PulseRequest> last_requests() const override;

  // Drops the links that have ended or fallen silent, and those of deleted users.
  void tick();
  http::Silence explain_silence() const;  // any thread

 private:
  struct Peer {
    std::shared_ptr<const access::User> user;  // executor thread only
    Instant heard;
    PulseRequest last{};
    bool closed = false;
  };

  void open(uint64_t id, std::unique_ptr<net::Transport> transport);
  Pulse answer(uint64_t id, const PulseRequest& request);
  Pulse take_pulse() const;

  Node& node_;
  PulseThread& thread_;
  const process::WatchedThread executor_;
  const ExpectedWait::Observer executor_waits_;
  std::vector<std::string> command_names_;  // by ID, and not renamed, because a new name is a secret

  mutable std::mutex mutex_;
  std::map<uint64_t, Peer> peers_;       // by former client ID; guarded by mutex_
  std::map<uint64_t, PulseLink> links_;  // pulse thread only
};

}  // namespace holdfast::node
