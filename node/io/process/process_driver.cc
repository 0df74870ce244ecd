#include "node/io/process/process_driver.h"

#include <signal.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/post.hpp>
#include <cerrno>

#include "common/hello/hello.h"
#include "common/hello/resignation.h"
#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/exit_signs.h"
#include "common/process/process.h"
#include "common/tls/channel.h"
#include "node/engine/blocking.h"
#include "node/engine/cluster_control.h"
#include "node/engine/debug_switches.h"
#include "node/engine/flush_waits.h"
#include "node/engine/link_control.h"
#include "node/engine/site_control.h"
#include "node/io/background/process_facts.h"
#include "node/io/persistence/persistence_driver.h"
#include "node/role/role_machine.h"
#include "node/snapshot/snapshot.h"

namespace holdfast::node {

namespace {

constexpr Seconds kShutdownRetry{5};
constexpr Millis kHandoverLook{5};
constexpr Seconds kSubscriberPatience{1};
constexpr Seconds kSitePatience{3};
constexpr std::string_view kShutdownFailed = "ERR Errors trying to SHUTDOWN. Check logs.";

// Handles SIGINT during the final save, which blocks the event loop: removes the temporary file and exits at once.
class InsistentInterrupt {
 public:
  InsistentInterrupt(const std::string& temporary, const std::string& pid_file) {
    copy(temporary_, temporary);
    copy(pid_file_, pid_file);
    struct sigaction action{};
    action.sa_handler = leave;
    ::sigaction(SIGINT, &action, &before_);
  }
  ~InsistentInterrupt() { ::sigaction(SIGINT, &before_, nullptr); }
  InsistentInterrupt(const InsistentInterrupt&) = delete;
  InsistentInterrupt& operator=(const InsistentInterrupt&) = delete;

 private:
  static void copy(char (&to)[4096], const std::string& from) { to[from.copy(to, sizeof to - 1)] = 0; }
  static void leave(int) {  // async-signal-safe calls only
    ::unlink(temporary_);
    if (pid_file_[0] != 0) ::unlink(pid_file_);
    ::_exit(1);
  }
  static inline char temporary_[4096], pid_file_[4096];
  struct sigaction before_{};
};

}  // namespace

ProcessDriver::ProcessDriver(boost::asio::io_context& io, const Clock& clock, const NodeOptions& options,
                             std::string config_file, RunId run_id)
    : io_(io),
      clock_(clock),
      options_(options),
      config_file_(std::move(config_file)),
      run_id_(run_id),
      started_(clock.now()),
      alarm_(io),
      handover_timer_(io) {}

void ProcessDriver::attach(Node& node, PersistenceDriver& persistence, const RoleMachine& role) {
  node_ = &node;
  persistence_ = &persistence;
  role_ = &role;
}

// As in Redis, what OpenSSL holds for connections does not count: it would have keys evicted for clients.
uint64_t ProcessDriver::used_memory() const {
  const uint64_t all = memory::used_bytes();
  return all - std::min(all, tls::openssl_bytes());
}

void ProcessDriver::note_startup_memory() { startup_bytes_ = memory::used_bytes(); }

void ProcessDriver::wake_at(Instant due) {
  if (due >= alarm_due_ && alarm_due_ > clock_.now()) return;  // the earlier alarm sets the next one
  alarm_due_ = due;
  alarm_.expires_after(std::max(due - clock_.now(), Nanos(0)));
  alarm_.async_wait([this](boost::system::error_code error) {
    if (error) return;
    alarm_due_ = Instant::max();
    node_->blocking().end_overdue();
    node_->flush_waits().poll();
  });
}

void ProcessDriver::run_soon(std::function<void()> work) { boost::asio::post(io_.get_executor(), std::move(work)); }

void ProcessDriver::release_free_memory() { node::release_free_memory(); }

std::optional<int64_t> ProcessDriver::allocator_control(const std::string& name, std::optional<int64_t> value) {
  return node::allocator_control(name, value);
}

bool ProcessDriver::allocator_act(const std::string& name) { return node::allocator_act(name); }

std::string ProcessDriver::allocator_statistics() const { return node::allocator_statistics(); }

void ProcessDriver::block_for(Micros duration) {
  const int64_t micros = duration.count();
  timespec left{micros / 1'000'000, micros % 1'000'000 * 1000};
  while (::nanosleep(&left, &left) != 0 && errno == EINTR) {
  }
}

ProcessFacts ProcessDriver::facts() const {
  ProcessFacts facts;
  facts.pid = ::getpid();
  facts.run_id = run_id_;
  facts.tcp_port = options_.port != 0 ? options_.port : options_.tls_port;
  facts.executable = process::executable_path();
  facts.config_file = config_file_;
  facts.supervised = process::supervisor();
  facts.system = system_name();
  facts.uptime = std::chrono::duration_cast<Seconds>(clock_.now() - started_);
  const MemoryFacts memory = allocator_facts();
  facts.allocated_bytes = memory.allocated_bytes;
  facts.active_bytes = memory.active_bytes;
  facts.resident_bytes = memory.resident_bytes;
  facts.startup_bytes = startup_bytes_;
  facts.rss_bytes = resident_set_bytes();
  facts.total_system_bytes = system_memory_bytes();
  facts.allocator = allocator_name();
  const CpuFacts cpu = cpu_facts();
  facts.cpu_system = cpu.system_s;
  facts.cpu_user = cpu.user_s;
  facts.cpu_system_children = cpu.children_system_s;
  facts.cpu_user_children = cpu.children_user_s;
  facts.cpu_system_main_thread = cpu.thread_system_s;
  facts.cpu_user_main_thread = cpu.thread_user_s;
  if (stage_ == Stage::waiting_for_replicas) {
    facts.shutdown_in = std::max(Millis(0), std::chrono::duration_cast<Millis>(patience_ends_ - clock_.now()));
  }
  return facts;
}

void ProcessDriver::shutdown(const ShutdownRequest& request, std::function<void(std::string_view)> failed) {
  if (stage_ == Stage::leaving) return;
  if (!request.failover && refuses(request)) return failed(kShutdownFailed);
  requesters_.push_back({request.client, std::move(failed)});
  request_ = request;
  if (stage_ != Stage::none) {
    // A second request replaces the options of the first; with NOW, it also ends the wait.
    if (request.now) save_and_leave();
    return;
  }
  log::warning("User requested shutdown...");
  node_->role_control().set_leaving(true);
  if (!begin_handover()) prepare_links();
}

bool ProcessDriver::refuses(const ShutdownRequest& request) const {
  const ClusterControl* cluster = node_->cluster();
  if (!request.forbidden(cluster != nullptr && cluster->table().myself().slot_count > 0)) return false;
  log::warning(
      "A safe shutdown is not possible while this primary has slots. Fail over first, or use SHUTDOWN without SAFE.");
  return true;
}

bool ProcessDriver::begin_handover() {
  RoleControl& role = node_->role_control();
  const Nanos timeout = options_.shutdown_handover_timeout;
  ClusterControl* cluster = node_->cluster();
  const bool by_default = !request_.now && !request_.force && timeout != Nanos(0);
  if (role.is_replica() || !(by_default || (request_.failover && cluster != nullptr))) return false;
  if (cluster != nullptr) {
    cluster->leave();
    if (!cluster->leaving()) return false;
    stage_ = Stage::handing_over;
    go_on_handing_over();
    return true;
  }
  const auto is_online = [](const ReplicaRow& row) { return row.state == "online"; };
  const bool is_possible = std::ranges::any_of(role.report().replicas, is_online) && !role.watching_sentinels().empty();
  if (!is_possible && !role_->handover_may_succeed()) return false;
  stage_ = Stage::handing_over;
  resignation_.emplace([&role] { return role.watching_sentinels(); }, clock_.now(), timeout);
  process::notify_systemd("STATUS=Handing over to a replica before shutdown\n");
  go_on_handing_over();
  return true;
}

void ProcessDriver::heard_sentinel(std::string_view message) {
  if (!resignation_) return;
  if (const auto refusal = parse_handover_refusal(message)) resignation_->refused(*refusal);
}

void ProcessDriver::look_again_at_handover() {
  handover_timer_.expires_after(kHandoverLook);
  handover_timer_.async_wait([this](boost::system::error_code error) {
    if (error) return;
    if (stage_ == Stage::handing_over) return go_on_handing_over();
    if (stage_ == Stage::waiting_for_subscribers) return wait_for_subscribers();
    if (stage_ == Stage::waiting_for_sites) wait_for_sites();
  });
}

void ProcessDriver::go_on_handing_over() {
  RoleControl& role = node_->role_control();
  if (const ClusterControl* cluster = node_->cluster(); cluster != nullptr) {
    if (cluster->leaving()) return look_again_at_handover();
    log::notice("Handover before shutdown: {}.",
                role.is_replica() ? "a replica has taken over" : "no replica took over");
    return prepare_links();
  }
  const Resignation::Step step = resignation_->poll(
      clock_.now(), {.replica = role.is_replica(),
                     .failing_over = role.failing_over(),
                     .confirmed = role.handover_confirmed(),
                     .fenced = role.write_status(clock_.now()).has(Obstacle::draining, Obstacle::fenced),
                     .may_succeed = role_->handover_may_succeed(),
                     .has_replica = !role.report().replicas.empty()});
  switch (step.act) {
    case Resignation::Act::wait:
      break;
    case Resignation::Act::ask:
      log::notice("Asking sentinel {} to promote a replica before this primary shuts down.", step.sentinel.view());
      node_->server().pubsub.publish(kHelloChannel, format_resignation(step.sentinel));
      break;
    case Resignation::Act::abort: {
      // What FAILOVER has held back stays so until the end: nobody would wait for it to reach the replicas.
      node_->server().pause(server::Server::Pause::writes, Instant::max(), server::Server::PausePurpose::shutdown);
      const std::string_view words[] = {"abort"};
      (void)role.failover(words);
      return go_on_handing_over();
    }
    case Resignation::Act::end:
      log::notice("Handover before shutdown: {}.", step.reason);
      return prepare_links();
  }
  look_again_at_handover();
}

void ProcessDriver::prepare_links() {
  LinkControl* links = node_->links();
  if (links == nullptr) return drain_sites();
  links->prepare_shutdown();
  if (request_.now || node_->running_script() != nullptr || !links->retire_subscribers()) return drain_sites();
  stage_ = Stage::waiting_for_subscribers;
  patience_ends_ = clock_.now() + kSubscriberPatience;
  node_->server().pause(server::Server::Pause::writes, Instant::max(), server::Server::PausePurpose::shutdown);
  look_again_at_handover();
}

void ProcessDriver::wait_for_subscribers() {
  node_->links()->retire_subscribers() && clock_.now() < patience_ends_ ? look_again_at_handover() : drain_sites();
}

void ProcessDriver::drain_sites() {
  const Seconds patience = std::min(kSitePatience, options_.shutdown_timeout);
  const SiteParts& site = node_->site();
  if (request_.now || patience.count() == 0 || !site.configured || !site.control->begin_drain())
    return wait_for_replicas();
  stage_ = Stage::waiting_for_sites;
  patience_ends_ = clock_.now() + patience;
  log::notice("Sending the last writes to the other sites before shutting down.");
  node_->server().pause(server::Server::Pause::writes, Instant::max(), server::Server::PausePurpose::shutdown);
  look_again_at_handover();
}

void ProcessDriver::wait_for_sites() {
  if (node_->site().control->drain()) {
    if (clock_.now() < patience_ends_) return look_again_at_handover();
    log::warning("Another site may be missing the last writes. It will get them if this site returns with its data.");
  }
  wait_for_replicas();
}

void ProcessDriver::wait_for_replicas() {
  last_offset_ = node_->replication().offset();
  const auto patience = std::chrono::duration_cast<Millis>(options_.shutdown_timeout);
  if (request_.now || patience.count() == 0 || replicas_have_all()) return save_and_leave();
  stage_ = Stage::waiting_for_replicas;
  patience_ends_ = clock_.now() + patience;
  log::notice("Waiting for replicas before shutting down.");
  auto& server = node_->server();
  server.pause(server::Server::Pause::writes, clock_.now() + patience + Seconds(1),
               server::Server::PausePurpose::shutdown);
  const AckTarget target{.offset = last_offset_, .replicas = node_->role_control().report().replicas.size()};
  replica_wait_ = node_->acknowledgements().wait(target, patience, [this](std::optional<size_t> count) {
    replica_wait_ = 0;
    // REPLICAOF ends all waits, but its client still gets the answer, and may send CONFIG REWRITE: tick() goes on.
    if (count && stage_ == Stage::waiting_for_replicas) save_and_leave();
  });
}

bool ProcessDriver::replicas_have_all() const {
  const RoleReport role = node_->role_control().report();
  return std::ranges::all_of(role.replicas, [this](const ReplicaRow& row) { return row.offset >= last_offset_; });
}

void ProcessDriver::log_replicas() const {
  const RoleReport role = node_->role_control().report();
  if (role.replicas.empty()) return;
  size_t in_sync = 0;
  for (const ReplicaRow& row : role.replicas) {
    if (row.offset >= last_offset_) {
      ++in_sync;
      continue;
    }
    log::warning("Lagging replica {} reported offset {} behind master, lag={}, state={}.",
                 fmt::format("{}:{}", row.ip, row.port), last_offset_ - row.offset, row.lag_s, row.state);
  }
  log::notice("{} of {} replicas are in sync when shutting down.", in_sync, role.replicas.size());
}

// A save in the middle of a script would hold half of what it writes.
bool ProcessDriver::must_wait() const { return node_->debug().cron_paused || node_->in_transaction(); }

void ProcessDriver::shutdown_by_signal(const ShutdownRequest& request) {
  const Instant begun = clock_.now();
  if (must_wait()) {
    signalled_ = {request, begun};
    return;
  }
  signalled_.reset();
  shutdown(request, [this, request, begun](std::string_view error) {
    log::warning("Can't shut down: {}", error);
    if (process::supervisor() != "systemd" || aborted_) return;
    // Each try holds up clients.
    const Instant now = clock_.now();
    const Nanos pause = std::max<Nanos>(kShutdownRetry, 10 * (now - begun));
    signalled_ = {request, now + pause};
    log::warning(
        "systemd is waiting for the shutdown: trying again in {} s. Use SHUTDOWN NOSAVE FORCE to exit"
        " without saving",
        std::chrono::duration_cast<Seconds>(pause).count());
  });
}

void ProcessDriver::tick() {
  if (signalled_ && stage_ == Stage::none) {
    process::ask_for_time();
    if (clock_.now() >= signalled_->due && !must_wait()) shutdown_by_signal(ShutdownRequest(signalled_->request));
  }
  if (stage_ == Stage::none || stage_ == Stage::leaving) return;
  process::ask_for_time();
  const bool waited = replicas_have_all() || clock_.now() >= patience_ends_;
  if (stage_ == Stage::waiting_for_replicas && waited) save_and_leave();
}

bool ProcessDriver::abort_shutdown() {
  const bool would_try_again = std::exchange(signalled_, std::nullopt).has_value();
  if (stage_ == Stage::none || stage_ == Stage::leaving) {
    if (would_try_again) log::notice("Shutdown manually aborted.");
    return would_try_again;
  }
  log::notice("Shutdown manually aborted.");
  aborted_ = true;
  call_off(kShutdownFailed);
  aborted_ = false;
  return true;
}

void ProcessDriver::panic(std::string_view why) {
  log::warning("Guru Meditation: {}", why);
  log::warning("Exiting without saving, as propagation-error-behavior requires");
  if (!options_.pidfile.empty()) ::unlink(options_.pidfile.c_str());
  ::_exit(1);
}

void ProcessDriver::call_off(std::string_view error) {
  stage_ = Stage::none;
  resignation_.reset();
  node_->role_control().set_leaving(false);
  if (replica_wait_ != 0) node_->acknowledgements().cancel_wait(replica_wait_);
  replica_wait_ = 0;
  node_->server().unpause(server::Server::PausePurpose::shutdown);
  for (const Requester& requester : std::exchange(requesters_, {})) requester.failed(error);
}

void ProcessDriver::save_and_leave() {
  if (refuses(request_)) return call_off(kShutdownFailed);  // no replica has taken over
  stage_ = Stage::leaving;
  if (replica_wait_ != 0) node_->acknowledgements().cancel_wait(replica_wait_);
  replica_wait_ = 0;
  log_replicas();
  process::notify_systemd("STATUS=Saving before shutdown\n");
  // Half of a data set that is being loaded must not replace the whole one on disk.
  const bool whole = !node_->loading_in_place() || persistence_->restorer().only_holds_clients();
  const bool save =
      whole && (request_.save == ShutdownRequest::Save::always ||
                (request_.save == ShutdownRequest::Save::by_save_points && persistence_->rdb().saves_at_shutdown()));
  const InsistentInterrupt interrupt(temporary_rdb_path(".", ::getpid()), options_.pidfile);
  // The process may be killed during the snapshot, which can outlast the host's stop timeout. A restart needs only the AOF.
  if (save && persistence_->aof().file().sync_to_end()) node_->role_control().durable_before_exit();
  // SHUTDOWN NOSAVE FORCE exits at once, even if the log lacks a base.
  const bool leave = !whole || (request_.save == ShutdownRequest::Save::never && request_.force);
  if (!persistence_->finish(save, request_.force,
                            leave ? PersistenceDriver::LastBase::leave : PersistenceDriver::LastBase::write)) {
    log::warning("Errors trying to shut down the server. Check the logs for more information.");
    process::notify_systemd(
        "STATUS=Cannot shut down because saving failed. Use SHUTDOWN NOSAVE FORCE to exit without saving\n");
    return call_off(kShutdownFailed);
  }
  process::notify_systemd(
      "STATUS=Shutting down\nSTOPPING=1\n");  // only now: systemd would kill a node that failed to save
  // Stops listening before connections close, so that clients cannot reconnect to this process.
  node_->server().stop_listening();
  for (const Requester& requester : requesters_) {
    if (const auto* session = node_->server().find(requester.client))
      process::stay_connected_until_exit(session->file_descriptor());
  }
  log::warning("Redis is now ready to exit, bye bye...");
  io_.stop();
}

}  // namespace holdfast::node
