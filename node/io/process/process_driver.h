// Reports facts about the node's process for INFO, and shuts it down (SHUTDOWN, SIGTERM).
//
// A shutdown first has a replica take over, if sentinels watch this primary (node/role/resignation.h) or it belongs
// to a cluster. It pauses writes, waits for other sites and lagging replicas, saves as asked, closes the
// append-only file and stops the event loop. A failed save cancels it, unless forced. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/time/clock.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/options/node_options.h"
#include "node/role/resignation.h"

namespace holdfast::node {

class PersistenceDriver;
class RoleMachine;

class ProcessDriver final : public ProcessControl {
 public:
  ProcessDriver(boost::asio::io_context& io, const Clock& clock, const NodeOptions& options, std::string config_file,
                RunId run_id);

  // Call both before the first request.
  void attach(Node& node, PersistenceDriver& persistence, const RoleMachine& role);
  void note_startup_memory();

  void shutdown(const ShutdownRequest& request, std::function<void(std::string_view error)> failed) override;
  bool abort_shutdown() override;
  void heard_sentinel(std::string_view message) override;
  void panic(std::string_view why) override;
  // Shuts down for a signal. While DEBUG PAUSE-CRON is on, waits until it ends: Redis handles signals in its cron. Under
  // systemd tries again if it fails, since systemd asks only once, and kills the process in the end.
  void shutdown_by_signal(const ShutdownRequest& request);
  // Starts a shutdown that a signal requested earlier, and stops waiting for replicas that have disconnected. Call a
  // few times a second.
  void tick();
  // Returns whether this node will not serve again. While it hands over, it serves as before.
  bool shutting_down() const { return stage_ > Stage::handing_over; }

  void block_for(Micros duration) override;
  ProcessFacts facts() const override;
  uint64_t used_memory() const override;
  void wake_at(Instant due) override;
  void run_soon(std::function<void()> work) override;
  void release_free_memory() override;
  std::string allocator_statistics() const override;
  std::optional<int64_t> allocator_control(const std::string& name, std::optional<int64_t> value) override;
  bool allocator_act(const std::string& name) override;
  int64_t unix_micros() const override { return system_unix_micros(); }

 private:
  bool must_wait() const;  // whether a shutdown by signal has to
  // Returns whether SAFE forbids the shutdown at present, and logs that.
  bool refuses(const ShutdownRequest& request) const;
  bool begin_handover();
  void go_on_handing_over();
  void look_again_at_handover();
  void prepare_links();
  void drain_sites();
  void wait_for_sites();
  void wait_for_subscribers();
  void wait_for_replicas();
  bool replicas_have_all() const;
  void log_replicas() const;
  void save_and_leave();
  void call_off(std::string_view error);

  enum class Stage : uint8_t {
    none,
    handing_over,
    waiting_for_subscribers,
    waiting_for_sites,
    waiting_for_replicas,
    leaving
  };

  boost::asio::io_context& io_;
  const Clock& clock_;
  const NodeOptions& options_;
  const std::string config_file_;
  const RunId run_id_;
  const Instant started_;
  Node* node_ = nullptr;
  PersistenceDriver* persistence_ = nullptr;
  const RoleMachine* role_ = nullptr;
  uint64_t startup_bytes_ = 0;
  boost::asio::steady_timer alarm_;
  Instant alarm_due_ = Instant::max();
  Stage stage_ = Stage::none;
  ShutdownRequest request_;
  struct Signalled {
    ShutdownRequest request;
    Instant due;  // when to try (again)
  };
  std::optional<Signalled> signalled_;
  bool aborted_ = false;     // by SHUTDOWN ABORT, while that calls it off
  int64_t last_offset_ = 0;  // of the stream when the shutdown began; only pings and GETACKs follow
  Instant patience_ends_;    // when to stop waiting for subscribers, sites or lagging replicas
  struct Requester {
    uint64_t client;
    std::function<void(std::string_view)> failed;
  };
  std::vector<Requester> requesters_;  // everyone who waits for the shutdown
  Acknowledgements::WaitToken replica_wait_ = 0;
  std::optional<Resignation> resignation_;  // while handing over
  boost::asio::steady_timer handover_timer_;
};

}  // namespace holdfast::node
