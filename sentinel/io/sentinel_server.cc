#include "sentinel/io/sentinel_server.h"

#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <set>

#include "common/access/absent_commands.h"
#include "common/config/exit_code.h"
#include "common/config/user_lines.h"
#include "common/handlers/renamed_commands.h"
#include "common/log/log.h"
#include "common/process/exit_signs.h"
#include "common/process/invariants.h"
#include "sentinel/commands/info.h"
#include "sentinel/metrics/failover_json.h"
#include "sentinel/metrics/sentinel_api.h"
#include "sentinel/metrics/sentinel_health.h"
#include "sentinel/model/announced_domain.h"
#include "sentinel/page/pages.h"
#include "sentinel/view/group_status.h"

namespace holdfast::sentinel {

namespace {

constexpr Seconds kFailoverBeforeEnd{1};
constexpr Millis kEndLook{5};
constexpr Millis kPublishPause{100};  // facts are published no more often than this
constexpr std::chrono::seconds kHousekeeping{1};
constexpr Millis kSlice{1};  // of collecting the facts, before others have their turn
constexpr Millis kBetweenSlices{1};
constexpr Millis kRestPerGroup{50};
constexpr int kMinRest = 50;  // for so many times as long as it took to collect the facts, nobody collects them again
constexpr std::chrono::seconds kSweep{60};     // texts of INFO of nodes that are not watched any more go
constexpr std::chrono::hours kLongestWait{1};  // the timer looks again after this, whatever the core said
constexpr Millis kStall{1};
constexpr Millis kSettle{500};  // the configuration file lags behind the journal no longer, once all is quiet
constexpr Millis kSettleRetry{1000};
constexpr std::string_view kTopologyPath = "/api/v1/topology", kStatusPath = "/api/v1/status";

}  // namespace

SentinelServer::SentinelServer(boost::asio::io_context& io, const Clock& clock, FileSystem& fs, StateStore& store,
                               Options options)
    : io_(io),
      clock_(clock),
      store_(store),
      options_(std::move(options)),
      requirepass_file_(fs, "requirepass", options_.requirepass_file),
      masterauth_file_(fs, "masterauth", options_.masterauth_file),
      http_password_file_(fs, "http-password", options_.http_password_file),
      data_file_(fs, clock, options_.state_path + ".data"),
      core_({.state = options_.state,
             .data = data_file_.load(),
             .encrypted = options_.links.encryption != nullptr,
             .listen_port = options_.announced_port,
             .password = options_.users.password,
             .seed = options_.seed,
             .join = options_.join},
            clock.now()),
      links_(io, clock, *this, options_.links, {&masterauth_file_.passwords(), &requirepass_file_.passwords()}),
      scripts_(
          io, clock, [this]() -> const Timings& { return core_.timings(); },
          [this](const Notice& notice) { announce(notice); }),
      dispatcher_(*this),
      server_(io, clock, dispatcher_),
      acl_file_(fs, options_.users.file),
      core_timer_(io.get_executor()),
      housekeeping_timer_(io.get_executor()),
      look_timer_(io.get_executor()),
      settle_timer_(io.get_executor()),
      end_timer_(io.get_executor()),
      marker_(io, [this] { core_.marker_arrived(); }),
      record_file_(fs, options_.state_path + ".failovers"),
      shared_history_(fs, options_.state_path + ".changes"),
      events_(to_unix_ms(clock.wall_now())),
      collector_([this](MonitoredPrimaryFacts& group) { complete(group); }) {
  dispatcher_.attach(server_);
  server_.settings = options_.clients;
}

SentinelServer::~SentinelServer() {
  if (http_ != nullptr) http_->stop();
}

std::vector<config::LateMistake> SentinelServer::prepare() {
  const auto rename = [this](const std::string& from, const std::string& to) { return dispatcher_.rename(from, to); };
  auto mistakes = server::rename_commands(options_.renamed_commands, rename, access::is_absent);
  requirepass_file_.load(options_.users.password, mistakes);
  masterauth_file_.load("", mistakes);
  if (mistakes.empty() && requirepass_file_.configured())
    server_.users.set_file_passwords(requirepass_file_.passwords());
  http_password_file_.load("", mistakes);
  std::ranges::move(load_users(), std::back_inserter(mistakes));
  return mistakes;
}

Result<> SentinelServer::start() {
  if (auto prepared = server::check_none(prepare()); !prepared) {
    prepared.error().text.clear();  // it has been logged
    return prepared;
  }
  history_.restore(record_file_.load());
  shared_history_.load();
  for (const FailoverRecord& record : history_.all()) {  // Older versions saved only these.
    if (const auto change = change_in(record)) shared_history_.add(record.primary, *change);
  }
  http::ServerOptions http_settings = options_.http;
  http_settings.passwords = http_password_file_.passwords();
  auto http = http::Server::start(std::move(http_settings));
  if (!http) return fail("Failed listening on the HTTP port {}: {}", options_.http.port, http.error().text);
  http_ = std::move(*http);
  if (auto done = server_.listen_tcp(options_.bind, options_.port, options_.backlog); !done) {
    return fail("Failed listening on port {} (TCP), aborting.", options_.port);
  }
  if (options_.tls_port != 0) {
    if (!server_.listen_tls(options_.bind, options_.tls_port, options_.backlog, *options_.encryption)) {
      return fail("Failed listening on port {} (TLS), aborting.", options_.tls_port);
    }
  }
  if (!options_.unix_socket.empty()) {
    const auto done = server_.listen_unix(options_.unix_socket, options_.unix_socket_permissions, options_.backlog);
    if (!done) return fail("Failed opening Unix socket: bind: {}", done.error().text);
  }
  if (!server_.listens()) {
    return std::unexpected(Error{"Configured to not listen anywhere, exiting.", config::kMistake});
  }
  log::notice("Running mode=sentinel, port={}.", options_.port != 0 ? options_.port : options_.tls_port);
  Actions first = core_.start(clock_.now());
  std::vector<Notice> notices = std::move(first.notices);
  first.notices.clear();
  (void)perform(std::move(first));  // a new id that cannot be saved yet is told to nobody
  settle();                         // what a crash left in the journal; a new journal is ready before the first vote
  log::warning("Sentinel ID is {}", core_.run_id().view());
  (void)perform({.notices = std::move(notices)});
  housekeep();
  return {};
}

std::vector<config::LateMistake> SentinelServer::load_users() {
  server_.users.set_channels_by_default(options_.users.all_channels);
  server_.denials.set_limit(options_.users.log_length);
  server_.use_acl_file(acl_file_);
  store_.keep_users([this] { return user_lines(); });
  server_.users.on_change([this](std::string_view name) { store_.user_changed(name); });
  return server::load_users(server_.users, options_.users.lines, acl_file_, options_.users.password);
}

// What the conf file says of users: nothing, where they have a file of their own.
std::vector<config::OwnedLine> SentinelServer::user_lines() const {
  if (acl_file_.configured()) return {};
  return config::user_lines(server_.users, options_.users.password, options_.users.elsewhere);
}

void SentinelServer::request_shutdown(uint64_t client) {
  shutdown_clients_.push_back(client);
  if (stopping_) return;
  stopping_ = true;
  log::warning("User requested shutdown...");
  if (serves_http()) publish(look(FactsCollector::begin(core_)));
  // After this turn: a client that asked for it is being served right now.
  end_after(Nanos(0), clock_.now() + kFailoverBeforeEnd);
}

// A failover that its leader leaves holds up writes until another sentinel has noticed that.
void SentinelServer::end_after(Nanos pause, Instant latest) {
  end_timer_.expires_after(pause);
  end_timer_.async_wait([this, latest](boost::system::error_code error) {
    if (error) return;
    if (core_.has_open_failover() && clock_.now() < latest) return end_after(kEndLook, latest);
    server_.stop_listening();
    (void)perform(core_.save_discoveries(clock_.now()));
    links_.close_all();
    settle();
    store_.close();
    shared_history_.save_if_changed();
    for (const uint64_t client : shutdown_clients_) {
      if (const auto* session = server_.find(client)) process::stay_connected_until_exit(session->file_descriptor());
    }
    io_.stop();
  });
}

Result<> SentinelServer::perform(Actions actions) {
  Result<> saved;
  std::optional<Actions> after_failure;
  if (actions.persist_first != nullptr) {
    saved = save(*actions.persist_first);
    if (!saved) after_failure = core_.persist_failed(clock_.now());
  }
  crash_if_simulated(actions.notices);
  const bool resolve = core_.globals().resolve_hostnames;
  for (const Effect& effect : actions.sends) links_.perform(effect, resolve);
  if (saved) {
    for (const Effect& effect : actions.after_persist) links_.perform(effect, resolve);
  }
  for (const std::string& name : actions.resolves) links_.look_up(name);
  for (const Notice& notice : actions.notices) announce(notice);
  for (FailoverRecord& record : actions.records) keep(std::move(record));
  data_file_.keep(actions.data);
  if (!actions.notices.empty()) {
    publish_soon();
    shared_history_.expect_news();
  }
  if (after_failure) (void)perform(std::move(*after_failure));
  if (catching_up_ && !core_.catching_up(clock_.now())) {
    catching_up_ = false;
    publish_soon();
    dispatcher_.resume_held();
  }
  if (core_.begin_marker(clock_.now())) marker_.signal();
  arm_timer();
  if (is_development_build()) check_invariants();
  return saved;
}

// A check visits every group, so a sentinel with many groups skips events in proportion to their number.
void SentinelServer::check_invariants() {
  constexpr size_t kGroupsPerEvent = 8;
  if (unchecked_events_ > 0) return void(--unchecked_events_);
  process::assert_invariants(core_);
  unchecked_events_ = core_.primary_names().size() / kGroupsPerEvent;
}

Result<> SentinelServer::save(const PersistentState& state) {
  const Instant began = clock_.now();
  auto saved = store_.save(state);
  if (!saved) {
    count_failed_save(saved.error());
  } else if (const auto behind = store_.behind()) {
    count_failed_save(*behind);
  } else {
    log::notice("Sentinel new configuration saved on disk");
    tell_of_place();
  }
  // The rewrite blocks this sentinel, so on a slow disk it leaves time for the remaining saves of a failover.
  const Nanos rest_of_failover = std::min<Nanos>(8 * (clock_.now() - began), Seconds(5));
  if (!store_.settled()) settle_later(store_.behind() ? kSettleRetry : kSettle + rest_of_failover);
  return saved;
}

void SentinelServer::count_failed_save(const Error& error) {
  ++save_errors_;
  log::warning("WARNING: Sentinel was not able to save the new configuration on disk!!!: {}", error.text);
}

// Once, and again when it has changed.
void SentinelServer::tell_of_place() {
  const auto reason = store_.in_place();
  if (reason.has_value() == told_of_place_) return;
  told_of_place_ = reason.has_value();
  if (!reason) return log::notice("The config file can be replaced atomically again");
  log::warning(
      "WARNING: the config file can only be written in place ({}). A power failure during a write "
      "may damage it, and every vote waits for the whole file to be written. Let the sentinel "
      "create files in its directory, or mount the directory instead of the file.",
      reason->text);
}

// The configuration file catches up with the journal: not while somebody waits for a vote.
void SentinelServer::settle() {
  const auto settled = store_.settle();
  if (settled) return tell_of_place();
  count_failed_save(settled.error());
  settle_later(kSettleRetry);
}

void SentinelServer::settle_later(Nanos pause) {
  if (settle_planned_) return;
  settle_planned_ = true;
  settle_timer_.expires_after(pause);
  settle_timer_.async_wait([this](boost::system::error_code error) {
    if (error) return;
    settle_planned_ = false;
    settle();
  });
}

void SentinelServer::announce(const Notice& notice) {
  const EventInfo& info = info_of(notice.event);
  switch (info.level) {
    case EventLevel::verbose:
      log::verbose("{}", notice.log_line());
      break;
    case EventLevel::notice:
      log::notice("{}", notice.log_line());
      break;
    case EventLevel::warning:
      log::warning("{}", notice.log_line());
      break;
  }
  server_.pubsub.publish(info.name, with_names_in_domain(notice.payload, options_.facts.announce_domain));
  if (info.level == EventLevel::warning && !notice.notification_script.empty()) {
    scripts_.run(ScriptQueue::Kind::notification, {notice.notification_script, std::string(info.name), notice.payload});
  }
  if (!notice.reconfig_script.empty()) scripts_.run(ScriptQueue::Kind::reconfiguration, notice.reconfig_script);
  if (notice.event == Event::vote_for_leader) history_.vote();
  events_.add(info.name, notice, to_unix_ms(clock_.wall_now()));
}

int64_t SentinelServer::started_ms(const FailoverRecord& record) const {
  return to_unix_ms(clock_.wall_now()) - count_ms(clock_.now() - record.started);
}

void SentinelServer::keep(FailoverRecord record) {
  record.started_unix_ms = started_ms(record);
  if (auto change = change_in(record)) {
    name_members(*change, core_.report(record.primary, clock_.now()).value_or(GroupReport()));
    shared_history_.add(record.primary, std::move(*change));
  }
  history_.add(std::move(record));
  record_file_.append(history_.all().back(), history_.all());
}

void SentinelServer::crash_if_simulated(const std::vector<Notice>& notices) const {
  for (const Notice& notice : notices) {
    const bool crash = ((simulated_failures_ & kCrashAfterElection) != 0 && notice.event == Event::elected_leader) ||
                       ((simulated_failures_ & kCrashAfterPromotion) != 0 && notice.event == Event::promoted_slave);
    if (!crash) continue;
    log::warning("Sentinel CRASH because of SENTINEL simulate-failure");
    ::_exit(kSimulatedCrashExit);
  }
}

template <class Event>
void SentinelServer::drive(const Event& event) {
  const Instant started = clock_.now();
  (void)perform(event(started));
  const Nanos took = clock_.now() - started;
  if (took >= kStall) stalls_.observe(took);
}

void SentinelServer::link_up(LinkId link, const std::string& local_ip) {
  drive([&](Instant now) { return core_.link_up(link, local_ip, now); });
  publish_soon();
}

void SentinelServer::link_down(LinkId link, const Error& reason) {
  log::debug("link {} is down: {}", link, reason.text);
  const LinkEnd how = reason.code == ECONNREFUSED                          ? LinkEnd::refused
                      : reason.code == EACCES                              ? LinkEnd::denied
                      : reason.code == ECONNRESET || reason.code == EPROTO ? LinkEnd::reset
                                                                           : LinkEnd::lost;
  const bool says_why = reason.code == EPROTO || reason.code == EACCES;
  drive([&](Instant now) { return core_.link_down(link, now, how, says_why ? reason.text : std::string()); });
  publish_soon();
}

void SentinelServer::name_resolved(const std::string& name, const std::vector<std::string>& addresses) {
  drive([&](Instant now) { return core_.resolved(name, addresses, now); });
}

void SentinelServer::link_hello(LinkId link, std::string_view text) {
  drive([&](Instant now) { return core_.hello_on_link(link, text, now); });
}

void SentinelServer::link_replied(LinkId link, RequestId request, std::span<const Reply> replies) {
  drive([&](Instant now) { return core_.replied(link, request, replies, now); });
}

void SentinelServer::arm_timer() {
  if (timer_at_ == core_.next_deadline()) return;
  const Instant now = clock_.now();
  const Instant at = std::min(core_.next_deadline(), now + kLongestWait);
  timer_at_ = at;
  core_timer_.expires_after(std::max(Nanos(0), at - now));
  core_timer_.async_wait([this](boost::system::error_code error) {
    if (error) return;
    timer_at_.reset();
    drive([this](Instant at_once) { return core_.advance(at_once); });
  });
}

void SentinelServer::follow_passwords() {
  if (requirepass_file_.reread()) server_.users.set_file_passwords(requirepass_file_.passwords());
  masterauth_file_.reread();
  if (http_password_file_.reread()) http_->set_passwords(http_password_file_.passwords());
  links_.retry_logins();
}

// Another group may have the same name, so only the peers of a group add to its history.
void SentinelServer::share_history() {
  shared_history_.save_if_changed();
  if (core_.current_epoch() == Epoch{} || !shared_history_.take_turn_to_ask(clock_.now())) return;
  links_.ask_sentinels("changes", [this](const Endpoint& sentinel, std::string_view body) {
    if (body == shared_history_.text()) return;
    shared_history_.merge(body, [&](const std::string& group) {
      const auto instances = core_.instance_summaries(group);
      return instances && std::ranges::find(*instances, sentinel, &InstanceSummary::connected_to) != instances->end();
    });
  });
}

void SentinelServer::complete(MonitoredPrimaryFacts& group) const {
  for (auto& [address, facts] : group.addresses) {
    facts.refuses_connections = links_.is_refused(address);
    facts.member_error = links_.member_error(address);
  }
  for (const auto& [session, proxy] : dispatcher_.proxies()) {
    if (proxy.group == group.name) group.proxies.push_back({proxy.host, proxy.since_unix_ms});
  }
  std::ranges::sort(group.proxies);
  // A proxy has two connections to a sentinel that it knows both by its name and by its address.
  const auto repeated = std::ranges::unique(group.proxies, {}, &ConnectedProxy::host);
  group.proxies.erase(repeated.begin(), repeated.end());
  group.changes = shared_history_.log().of(group.name);
}

// Nothing that the core decides waits for this.
void SentinelServer::housekeep() {
  follow_passwords();
  dispatcher_.sample_rates(clock_.now());
  dispatcher_.forget_silent_proxies(clock_.now());
  share_history();
  // Without HTTP, the facts are collected only to note when a group's state changes, which can be done less often.
  const Nanos rest = serves_http() ? Nanos(0) : kRestPerGroup * std::ssize(core_.primary_names());
  if (!look_planned_ && clock_.now() >= looked_ + rest) look_soon();
  housekeeping_timer_.expires_after(kHousekeeping);
  housekeeping_timer_.async_wait([this](boost::system::error_code error) {
    if (!error) housekeep();
  });
}

void SentinelServer::publish_soon() {
  if (serves_http()) look_soon();
}

void SentinelServer::look_soon() {
  look_again_ = collection_.has_value();  // what has been collected already may have changed
  if (look_planned_) return;
  look_planned_ = true;
  look_after(std::max(Nanos(0), looked_ + std::max<Nanos>(kPublishPause, kMinRest * look_took_) - clock_.now()));
}

void SentinelServer::look_after(Nanos pause) {
  look_timer_.expires_after(pause);
  look_timer_.async_wait([this](boost::system::error_code error) {
    if (!error) look_on();
  });
}

// Collects the facts of as many groups as fit into a slice. After the last one, publishes all.
void SentinelServer::look_on() {
  const Instant started = clock_.now();
  if (!collection_) {
    collection_ = FactsCollector::begin(core_);
    look_took_ = Nanos(0);
  }
  Instant now = started;
  bool more = true;
  while (more && now - started < kSlice) {
    more = collector_.add_next(*collection_, core_, infos(), now, clock_.wall_now());
    now = clock_.now();
  }
  look_took_ += now - started;
  if (more) return look_after(kBetweenSlices);
  looked_ = now;
  collector_.end(*collection_, core_, now, clock_.wall_now());
  if (!look_again_) forget_others(collection_->instances);  // else some may have come meanwhile
  if (serves_http()) publish(with_own(std::move(collection_->facts)));
  collection_.reset();
  look_planned_ = false;
  if (std::exchange(look_again_, false)) look_soon();
}

// Drops now and then what nodes have said that are not watched any more.
void SentinelServer::forget_others(const std::set<Endpoint>& instances) {
  if (looked_ < sweep_at_) return;
  sweep_at_ = looked_ + kSweep;
  links_.keep_cached_info(instances);
  collector_.keep_conditions(instances);
}

FactsCollector::InfoOf SentinelServer::infos() const {
  return [this](const Endpoint& node) { return links_.cached_info(node); };
}

// Adds what this process tells of itself.
std::shared_ptr<const SentinelFacts> SentinelServer::with_own(SentinelFacts collected) {
  constexpr std::string_view kSections[] = {"server", "clients", "stats", "cpu"};  // the groups are facts themselves
  auto facts = std::make_shared<SentinelFacts>(std::move(collected));
  facts->info = info_text(server_, dispatcher_.stats(), *this, kSections) + access::info_text(server_.denials.counts());
  facts->ready = !stopping_ && !catching_up_;
  facts->running_scripts = static_cast<unsigned>(scripts_.queue().running());
  facts->scripts_queue_length = static_cast<unsigned>(scripts_.queue().scripts().size());
  facts->simulate_failure_flags = simulated_failures_;
  facts->state_save_errors = save_errors_;
  facts->event_loop_stall = stalls_;
  if (options_.certificate_validity) facts->certificate_validity = options_.certificate_validity();
  history_.fill(*facts);
  facts->events = events_.published();
  for (MonitoredPrimaryFacts& primary : facts->primaries) {
    if (primary.failover) primary.failover->started_unix_ms = started_ms(*primary.failover);
  }
  return facts;
}

// What there is to tell at this moment of these groups.
std::shared_ptr<const SentinelFacts> SentinelServer::look(FactsCollector::Collection groups) {
  return with_own(collector_.finish(std::move(groups), core_, infos(), clock_.now(), clock_.wall_now()));
}

void SentinelServer::publish(const std::shared_ptr<const SentinelFacts>& facts) {
  const auto snapshot = sentinel_snapshot(facts);
  add_status_api(*snapshot, facts);
  add_pages(*snapshot, facts);
  http_->publish(snapshot);
}

void SentinelServer::api(std::string_view path, ApiAnswer done) {
  auto request = http::parse_target(fmt::format("/api/v1/{}", path));
  if (request && (request->path == kTopologyPath || request->path == kStatusPath)) {
    const auto [entry, is_new] = long_replies_.try_emplace(request->path);
    entry->second.readers.push_back(std::move(done));
    if (!is_new) return;
    entry->second.collection = FactsCollector::begin(core_);
    return boost::asio::post(io_.get_executor(), [this, wanted = request->path] { tell_all_groups(wanted); });
  }
  boost::asio::post(io_.get_executor(), [this, request = std::move(request), done = std::move(done)] {
    done(request ? tell(*request) : fail("ERR Invalid path"));
  });
}

Result<std::string> SentinelServer::tell(http::Request request) {
  if (request.path == "/api/v1/changes") return shared_history_.text();
  FactsCollector::Collection groups;  // none for the other paths
  for (const std::string_view prefix : {"/api/v1/masters/", "/api/v1/status/"}) {
    if (request.path.starts_with(prefix)) groups.left = {request.path.substr(prefix.size())};
  }
  const auto facts = look(std::move(groups));
  http::Snapshot snapshot;
  add_api(snapshot, facts);
  add_status_api(snapshot, facts);
  const http::Response response = snapshot.answer(std::move(request));
  if (response.status == 200) return response.body;
  return fail("ERR {}", Json::parse(response.body).at("error").get<std::string>());
}

// Writes about as many groups as fit into a slice, then lets others have their turn.
void SentinelServer::tell_all_groups(const std::string& path) {
  const Instant started = clock_.now();
  const int64_t now_unix_ms = to_unix_ms(clock_.wall_now());
  const bool is_status = path == kStatusPath;
  LongReply& reply = long_replies_.at(path);
  std::vector<MonitoredPrimaryFacts>& collected = reply.collection.facts.primaries;
  for (bool more = true; more;) {
    more = collector_.add_next(reply.collection, core_, infos(), clock_.now(), clock_.wall_now());
    for (const MonitoredPrimaryFacts& group : collected)
      is_status ? reply.status.add(group, now_unix_ms) : add_group(reply.topology, group);
    collected.clear();
    if (more && clock_.now() - started >= kSlice)
      return boost::asio::post(io_.get_executor(), [this, path] { tell_all_groups(path); });
  }
  collector_.end(reply.collection, core_, clock_.now(), clock_.wall_now());
  const std::string body =
      is_status ? reply.status.text(now_unix_ms) : topology_text(*with_own(reply.collection.facts), reply.topology);
  const std::vector<ApiAnswer> readers = std::move(reply.readers);
  long_replies_.erase(path);
  for (const ApiAnswer& done : readers) done(body);
}

}  // namespace holdfast::sentinel
