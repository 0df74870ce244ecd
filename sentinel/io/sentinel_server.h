// The running sentinel: drives the pure core with real sockets, time and files, and serves clients. One thread runs all
// of it (the executor); only the HTTP endpoint has a thread of its own, which reads published snapshots.
//
// Holds no policy. Every event (reply, hello, client's request, timer) goes to the core at once and its Actions are
// carried out at once, in their order: save, send, send what depended on the save, report. There is one timer, at the
// moment the core names; the once-a-second housekeeping serves only statistics and password files.
//
// Errors of start() are those of listening, saving the first state or the HTTP port: the process cannot run. Later ones
// (a failed save, a lost link) are logged, counted and told to the core.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/config/password_file.h"
#include "common/http/server.h"
#include "common/net/wakeup.h"
#include "common/server/server.h"
#include "sentinel/commands/dispatch.h"
#include "sentinel/commands/host.h"
#include "sentinel/io/data_file.h"
#include "sentinel/io/event_log.h"
#include "sentinel/io/facts.h"
#include "sentinel/io/failover_history.h"
#include "sentinel/io/links.h"
#include "sentinel/io/record_file.h"
#include "sentinel/io/script_runner.h"
#include "sentinel/io/shared_history.h"
#include "sentinel/state/state_store.h"
#include "sentinel/view/status_api.h"

namespace holdfast::sentinel {

class SentinelServer final : public Host, private LinkListener {
 public:
  struct Users {
    std::vector<config::Words> lines;          // `user ...`, of all sources
    std::vector<config::Directive> elsewhere;  // those that are not in the conf file itself
    std::string file;                          // aclfile; "" = none
    std::string password;                      // requirepass
    bool all_channels = false;                 // acl-pubsub-default
    size_t log_length = 128;                   // acllog-max-len
  };
  struct Options {
    PersistentState state;
    std::string state_path;  // of the store's file, after which the other files are named
    std::optional<JoinOptions> join;
    std::vector<std::string> bind;
    uint16_t port = 26379;
    uint16_t tls_port = 0;
    uint16_t announced_port = 26379;
    int backlog = 511;
    std::string unix_socket;  // "" = none
    unsigned unix_socket_permissions = 0;
    server::ServerSettings clients;
    Users users;
    std::string requirepass_file, masterauth_file, http_password_file;  // "" = none
    std::vector<std::pair<std::string, std::string>> renamed_commands;  // from, to ("" = switched off)
    Links::Options links;
    net::Encryption* encryption = nullptr;                          // of the clients at tls_port
    std::function<std::optional<WallSpan>()> certificate_validity;  // null, or nothing: no TLS
    http::ServerOptions http;
    ProcessFacts facts;
    uint64_t seed = 0;
  };

  // `store`, `fs` and `clock` outlive the server.
  SentinelServer(boost::asio::io_context& io, const Clock& clock, FileSystem& fs, StateStore& store, Options options);
  ~SentinelServer() override;

  // The part of start() that can fail for what the options say: users and renamed commands. Returns what is wrong with
  // them. Opens no port.
  std::vector<config::LateMistake> prepare();
  Result<> start();
  // Stops listening and closes all links; run() of the io_context then returns.
  void request_shutdown(uint64_t client) override;

  // Host
  Sentinel& core() override { return core_; }
  void restore_groups() override { store_.restore_groups(); }
  Result<> perform(Actions actions) override;
  bool lags_behind() const override { return store_.behind().has_value(); }
  bool catching_up() const override { return catching_up_; }
  const ProcessFacts& facts() const override { return options_.facts; }
  const CachedInfo* cached_info(const Endpoint& address) const override { return links_.cached_info(address); }
  const ScriptQueue& scripts() const override { return scripts_.queue(); }
  unsigned simulated_failures() const override { return simulated_failures_; }
  std::vector<FailoverRecord> failover_history(std::string_view primary) const override { return history_.of(primary); }
  void api(std::string_view path, ApiAnswer done) override;
  void simulate_failures(unsigned flags) override { simulated_failures_ = flags; }

 private:
  using Timer = boost::asio::basic_waitable_timer<std::chrono::steady_clock,
                                                  boost::asio::wait_traits<std::chrono::steady_clock>, net::Executor>;

  // LinkListener
  void link_up(LinkId link, const std::string& local_ip) override;
  void link_shakes_hands(LinkId link) override { core_.link_shakes_hands(link); }
  void link_refused(LinkId link, const std::string& error) override { core_.link_refused(link, error); }
  void link_down(LinkId link, const Error& reason) override;
  void name_resolved(const std::string& name, const std::vector<std::string>& addresses) override;
  void link_hello(LinkId link, std::string_view text) override;
  void link_replied(LinkId link, RequestId request, std::span<const Reply> replies) override;

  // Runs one event of the core and what follows from it, and takes its time.
  template <class Event>
  void drive(const Event& event);
  std::vector<config::LateMistake> load_users();
  std::vector<config::OwnedLine> user_lines() const;
  Result<> save(const PersistentState& state);
  void settle();
  void settle_later(Nanos pause);
  void count_failed_save(const Error& error);
  void tell_of_place();
  void announce(const Notice& notice);
  void keep(FailoverRecord record);
  int64_t started_ms(const FailoverRecord& record) const;  // Unix time
  void crash_if_simulated(const std::vector<Notice>& notices) const;
  void arm_timer();
  void check_invariants();
  void end_after(Nanos pause, Instant latest);
  void housekeep();
  void follow_passwords();
  void share_history();
  void complete(MonitoredPrimaryFacts& group) const;
  bool serves_http() const { return http_ != nullptr && options_.http.port != 0; }
  void publish_soon();
  void look_soon();
  void look_after(Nanos pause);
  void look_on();
  void forget_others(const std::set<Endpoint>& instances);
  FactsCollector::InfoOf infos() const;
  std::shared_ptr<const SentinelFacts> with_own(SentinelFacts collected);
  std::shared_ptr<const SentinelFacts> look(FactsCollector::Collection groups);
  Result<std::string> tell(http::Request request);
  void tell_all_groups(const std::string& path);
  void publish(const std::shared_ptr<const SentinelFacts>& facts);

  boost::asio::io_context& io_;
  const Clock& clock_;
  StateStore& store_;
  const Options options_;
  config::PasswordFile requirepass_file_, masterauth_file_, http_password_file_;
  DataFile data_file_;
  Sentinel core_;
  Links links_;
  ScriptRunner scripts_;
  Dispatcher dispatcher_;
  server::Server server_;
  server::AclFile acl_file_;
  std::unique_ptr<http::Server> http_;
  Timer core_timer_, housekeeping_timer_, look_timer_, settle_timer_, end_timer_;
  std::optional<Instant> timer_at_;  // what core_timer_ waits for
  net::Wakeup marker_;               // Epoll reports it after the sockets that became ready before it.

  FailoverHistory history_;
  RecordFile record_file_;
  SharedHistory shared_history_;
  EventLog events_;
  FactsCollector collector_;
  metrics::LatencyHistogram stalls_;
  uint64_t save_errors_ = 0;
  size_t unchecked_events_ = 0;  // that may pass before the invariants are checked again
  bool told_of_place_ = false;
  unsigned simulated_failures_ = 0;
  bool stopping_ = false;
  std::vector<uint64_t> shutdown_clients_;
  bool catching_up_ = true;
  std::optional<FactsCollector::Collection> collection_;  // under way
  // A reply about all groups, which is being written in slices.
  struct LongReply {
    FactsCollector::Collection collection;
    std::string topology{};
    StatusDocument status{};
    std::vector<ApiAnswer> readers{};
  };
  std::map<std::string, LongReply> long_replies_;  // by path
  bool look_planned_ = false;
  bool look_again_ = false;  // after the one that is under way
  bool settle_planned_ = false;
  Instant looked_;  // when the facts were last collected
  Nanos look_took_{0};
  Instant sweep_at_;
};

}  // namespace holdfast::sentinel
