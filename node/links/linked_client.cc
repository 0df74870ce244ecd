#include "node/links/linked_client.h"

#include <algorithm>
#include <utility>

#include "common/access/users.h"
#include "common/base/text.h"
#include "common/handlers/permissions.h"
#include "common/link/certified_users.h"
#include "common/link/client_id.h"
#include "common/server/certificate_logins.h"
#include "node/engine/atomic_unit.h"
#include "node/engine/blocking.h"
#include "node/engine/client_state.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/settings_control.h"
#include "node/engine/statistics.h"
#include "node/engine/while_busy.h"
#include "node/links/proxy_links.h"
#include "node/links/read_reproducer.h"

namespace holdfast::node {

namespace {

// Notes of state that no ordinary command restores. Only a replay accepts them.
constexpr std::string_view kNoteCommand = "PROXY", kWatched = "WATCHED", kInstead = "INSTEAD", kLogin = "LOGIN";
constexpr std::string_view kEvents = "EVENTS", kEventsKey = "events";
constexpr size_t kMaxLoginWords = 5;  // with the client's own password, and the two of the proxy's masterauth-file
constexpr std::string_view kInvalidations = "__redis__:invalidate";
constexpr size_t kMaxQuickArguments = 1000;
// Client libraries retry several other codes, such as TRYAGAIN, LOADING and BUSY.
constexpr std::string_view kBlamed =
    "ERR The primary was replaced while it was executing this command. The new primary has none of the command's changes, "
    "and did not execute it because it may have caused the failover.";
constexpr std::string_view kQuarantined =
    "ERR This command was not executed, because an identical one may have caused a failover. The proxy accepts it again "
    "one minute after that failover.";
constexpr std::string_view kHarmfulRead =
    "ERR This command was not executed, because it or an identical one may have stalled or crashed another node.";

// Returns how many users or options a primary replicates for this admin command.
size_t replicated_changes(const Node& node, const server::Session& session, const command::CommandInfo& command,
                          std::span<const std::string_view> args) {
  return node.settings() == nullptr ? 0 : node.settings()->recorded_by(session, command.name, args).size();
}

// Returns whether a successor may execute this admin command, although its predecessor may have done so too.
bool is_repeatable(const command::CommandInfo& command, std::span<const std::string_view> args, size_t replicated) {
  if (command.name == "acl|log" && iequals(args.back(), "reset")) return false;
  return command.spec->has(command::kRepeatable) || (command.name == "config|set" && args.size() == 2 + 2 * replicated);
}

}  // namespace

LinkedClient::LinkedClient(ProxyLinks& links, Node& node, server::Connection& connection, Opening opening,
                           Millis hold_time)
    : Link(connection, std::move(opening), links.receipts().frame_budget()),
      links_(links),
      node_(node),
      hold_time_(hold_time) {}

LinkedClient::~LinkedClient() {
  links_.subscribers().remove(*this);
  if (keyspace_subscriptions_ > 0 && !read_only()) links_.events().remove_listener(true);
  links_.held_input().forget(session());
  links_.remove(id());
}

void LinkedClient::make_read_only(std::unique_ptr<ReadOnlyLink> reading) {
  read_only_ = true;
  reading_ = std::move(reading);
}

void LinkedClient::abandon() {
  has_quit_ = true;
  session().drop();
}

const Transaction* LinkedClient::transaction() const {
  const ClientState* state = ClientState::if_any(session());
  return state == nullptr ? nullptr : &state->transaction;
}

bool LinkedClient::in_transaction() const { return transaction() != nullptr && transaction()->open(); }

int64_t LinkedClient::stream_offset() const { return links_.offset(); }

// --- Requests.

LinkedClient::Traits LinkedClient::traits_of(const command::CommandInfo* command,
                                             std::span<const std::string_view> args) const {
  using namespace command;                          // flags
  if (command == nullptr) return {.secret = true};  // the error may repeat the password of a misspelt AUTH
  const CommandSpec& spec = *command->spec;
  Traits traits{.queued = in_transaction() && !spec.has(kNeverQueued),
                .quick = (spec.has(kFast) || spec.name == "set") && args.size() <= kMaxQuickArguments};
  if (spec.has(kReadonly) && !spec.has(kRunsScript | kAdmin)) return traits.has_state = false, traits;
  const bool exec = spec.has(kRunsTransaction) && in_transaction();
  const uint64_t flags = spec.flags | (exec ? transaction()->flags() : 0);
  const bool migrates = spec.name == "migrate";
  traits.writes = (flags & (kWrite | kMayReplicate)) != 0 && !spec.has(kAdmin);
  const size_t replicated = spec.has(kAdmin) ? replicated_changes(node_, session(), *command, args) : 0;
  traits.once = exec ? once_transaction_ : (spec.has(kAdmin) && !is_repeatable(*command, args, replicated)) || migrates;
  traits.secret = exec
                      ? secret_transaction_
                      : spec.has(kAdmin) || (spec.secrets.first != 0 && !migrates) || command->name.starts_with("acl|");
  traits.scripts = spec.has(kAdmin)       ? replicated > 0
                   : spec.has(kAllowBusy) ? spec.name == "watch"
                                          : (spec.categories & kScripting) != 0;
  // A replica drops a whole transaction if it does not know one of its commands.
  const bool simple = traits.writes && (spec.keys.first != 0 || spec.has(kPubsub)) && !traits.scripts && !migrates;
  traits.joins = simple && !traits.queued && !spec.has(kRecent);
  traits.has_state = !simple;
  return traits;
}

ReturningClients::Sees LinkedClient::what_it_sees(std::span<const std::string_view> args) const {
  using namespace command;  // flags
  using Sees = ReturningClients::Sees;
  const CommandInfo* command = node_.look_up(args);
  if (command == nullptr || request_.queued || replaying() || input_ended()) return Sees::nothing;
  if (command->name == "client|unblock" || command->name == "client|kill") return Sees::any_client;
  const CommandSpec& spec = *command->spec;
  const uint64_t flags = spec.flags | (spec.has(kRunsTransaction) && in_transaction() ? transaction()->flags() : 0);
  if ((flags & kPubsub) != 0 && !spec.has(kWhileSubscribed)) return Sees::subscribers;
  return (flags & (kRunsScript | kRunsFunction | kAdmin)) != 0 ? Sees::maybe_subscribers : Sees::nothing;
}

// Without a SELECT or a MULTI, the rest of a pipeline would do something else. A transaction is rejected at its EXEC. The
// client of a SHUTDOWN expects to be disconnected. So is that of a resent MIGRATE, which may have changed its target.
bool LinkedClient::may_reject(std::span<const std::string_view> args) {
  using namespace command;  // flags
  const CommandInfo* command = node_.look_up(args);
  if (command == nullptr || request_.queued) return false;
  const CommandSpec& spec = *command->spec;
  if (spec.name == "migrate" || (spec.has(kRunsTransaction) && request_.once))
    return !end().sent_before(session().request_bytes);
  const bool sets_state = (spec.categories & (kConnection | kTransaction)) != 0 || spec.has(kWhileSubscribed);
  return spec.has(kRunsTransaction) || (!sets_state && spec.name != "shutdown");
}

// An FCALL has the same arguments after its function has been corrected, unlike a script.
bool LinkedClient::calls_replaced_function(std::span<const std::string_view> args) const {
  const auto is_replaced = [this](std::span<const std::string_view> words) {
    const command::CommandInfo* command = node_.look_up(words);
    return command != nullptr && command->spec->has(command::kRunsFunction) && links_.has_replaced_function(words[1]);
  };
  if (!in_transaction()) return is_replaced(args);
  std::vector<std::string_view> words;
  return std::ranges::any_of(transaction()->queued(), [&](const OwnedCommand& queued) {
    queued.views(words);
    return is_replaced(words);
  });
}

inline bool LinkedClient::is_quarantined(std::span<const std::string_view> args) {
  return !request_.quick && !end().quarantined().empty() && !replaying() &&
         std::ranges::count(end().quarantined(), fingerprinter_.of(args)) > 0 &&
         (read_only() || !calls_replaced_function(args));
}

bool LinkedClient::waits_for_script(std::span<const std::string_view> args) {
  const auto* command = node_.look_up(args);
  return command != nullptr && (request_.scripts || !runs_while_busy(*command, true)) &&
         links_.held().holds_for_script(session(), std::max(hold_time_, end().busy_patience()));
}

server::Link::Next LinkedClient::before_request(std::span<const std::string_view> args, size_t number) {
  if (replaying() && args[0] == kNoteCommand) return replay_note(args);
  request_ = traits_of(node_.look_up(session(), args, number), args);
  rejects_ = (end().must_reject(session().request_bytes, request_.quick) || is_quarantined(args)) && may_reject(args);
  if (rejects_) request_ = {.quick = request_.quick};
  if (read_only()) return before_read_only_request(args);
  // Making room may end the turn, which must not happen inside a transaction.
  if (request_.joins && node_.config().max_memory_bytes != 0) request_.joins = !node_.evictor().wanted();
  if (!request_.joins) links_.receipts().seal();
  const bool writes_now = request_.writes && !request_.queued;
  // A SHUTDOWN that is sent again would stop one primary after the other.
  if ((request_.once && !request_.queued && end().sent_before(session().request_bytes)) || (replaying() && writes_now))
    return Next::end;
  delayed_ = links_.awaits_clients() && links_.holds_for_clients(session(), what_it_sees(args));
  if (delayed_) return Next::wait;
  if (node_.in_transaction() && waits_for_script(args)) return Next::wait;
  if (links_.held().holds(session(), request_.writes, request_.scripts, hold_time_)) return Next::wait;
  if (!writes_now) return Next::execute;
  if (!may_write()) return Next::wait;
  if (!end().kept().reads().empty()) record_reads_before(args);
  return Next::execute;
}

// Admission refuses its writes, so it needs no receipts, and its frames are not kept for one.
server::Link::Next LinkedClient::before_read_only_request(std::span<const std::string_view> args) {
  request_ = {.queued = request_.queued, .secret = true, .has_state = request_.has_state, .quick = request_.quick};
  links_.receipts().seal();
  if (node_.in_transaction() && waits_for_script(args)) return Next::wait;
  if (!waits_to_follow_cursor(args) && !reading_->must_wait(session(), args, hold_time_, links_.held().shortage()))
    return Next::execute;
  links_.held().hold(session());
  return Next::wait;
}

// A pool sends the calls of one scan on any of its connections, but only one node knows what the cursor stands for.
bool LinkedClient::waits_to_follow_cursor(std::span<const std::string_view> args) {
  const auto tag = reading_->foreign_cursor(args);
  if (!tag || replaying() || watches_ || in_transaction() || !session().authenticated) return false;
  const ReadOnlyLink::Move move = reading_->await_move();
  if (move == ReadOnlyLink::Move::ask) {
    end().note({link::kForeignCursorNote, std::to_string(*tag)});
    end().note({link::kForeignCursorNote, {}});
  }
  return move != ReadOnlyLink::Move::stay;
}

server::Link::Next LinkedClient::replay_note(std::span<const std::string_view> args) {
  if (args.size() == 2 && args[1] == kWatched) {
    ClientState::of(session()).transaction.make_stale();  // unless restore_watched_keys() knows better
    watches_ = true;
    note(server::LinkNotes::kWatch, args);
  } else if (args.size() == 3 && args[1] == link::kClientIdNote) {
    former_client_id_ = parse_uint64(args[2]).value_or(0);
  } else if (args.size() > 2 && args[1] == kInstead) {
    instead_.assign(args.begin() + 2, args.end());
    note(server::LinkNotes::kBlockedCommand, args);
  } else if (args.size() > 2 && args.size() <= kMaxLoginWords && args[1] == kLogin) {
    if (!log_in_with_any(args.subspan(2))) return Next::end;
  } else if (args.size() == 3 && args[1] == link::kCertified) {
    // The client must not continue as another user if this node has not accepted its certificate in the same way.
    const auto user = std::ranges::find(certified_users_, args[2]);
    if (user == certified_users_.end() || !server::log_in_as_any(node_.server(), session(), {user, user + 1})) {
      server::log_refused_certificate(node_.server(), session(), args[2]);
      return Next::end;
    }
    restore_client_id();
  } else if (args.size() == 3 && args[1] == kEvents) {
    const auto classes = parse_uint64(args[2]);
    if (!classes || (*classes & node_.config().notify_events) != *classes) return Next::end;
    event_classes_ = static_cast<uint32_t>(*classes);
  } else if (const auto rejection = link::parse_rejection(args); !rejection || !end().add_rejection(*rejection)) {
    return Next::end;
  }
  return Next::skip;
}

bool LinkedClient::log_in_with_any(std::span<const std::string_view> passwords) {
  for (const std::string_view password : passwords) {
    auto user = node_.server().users.authenticate(access::kDefaultUser, password);
    if (user == nullptr) continue;
    session().log_in(std::move(user), true);
    logged_in(access::kDefaultUser, password);
    return true;
  }
  server::log_failed_login(node_.server(), session(), "AUTH", access::kDefaultUser);
  return false;
}

bool LinkedClient::run_request(std::span<const std::string_view> args, size_t number) {
  const bool ordinary = instead_.empty() && !replaying() && !rejects_ && end().quarantined().empty();
  return ordinary ? run_ordinary(args, number) : run_after_failover(args, number);
}

bool LinkedClient::run_ordinary(std::span<const std::string_view> args, size_t number) {
  RunningRequest& running = links_.running();
  // A busy script lets other requests in, but remains the one that is running.
  const bool shown = !replaying() && !running.any();
  if (shown) running.begin(tag(), end().next_request(), request_.quick);
  const bool notes_read = request_.writes || end().kept().wants_reads();
  const size_t reply_begin = notes_read ? payload_bytes() : 0;
  bool executed = true;
  if (request_.writes && !request_.queued) {
    enclose([&] { executed = run(args, number); });
  } else {
    executed = run(args, number);
  }
  if (shown) running.end();
  if (executed && notes_read && payload_bytes() >= reply_begin + link::Read::kMinBytes)
    note_read(args, reply_begin, false);
  return executed;
}

// The request may be replayed, replaced or rejected.
[[gnu::noinline]] bool LinkedClient::run_after_failover(std::span<const std::string_view> args, size_t number) {
  std::vector<std::string_view> words;
  if (!instead_.empty() && !replaying() && iequals(instead_[0], args[0])) {
    words.assign(instead_.begin(), instead_.end());
    args = words;
    number = Node::kAlone;
  }
  const uint64_t errors = node_.statistics().counters.error_replies;
  const link::Fingerprinter before = fingerprinter_;
  if (!end().quarantined().empty()) fingerprinter_.advance(args);
  if (rejects_) {
    const bool blamed = end().must_reject(session().request_bytes, request_.quick);
    const std::string_view error = read_only() ? kHarmfulRead : blamed ? kBlamed : kQuarantined;
    reply_instead([&] { node_.reject(session(), node_.look_up(args), error); });
  } else if (!run_ordinary(args, number)) {
    fingerprinter_ = before;
    return false;
  }
  if (replaying()) {
    if (node_.statistics().counters.error_replies != errors) session().close_after_reply();
  } else if (!instead_.empty()) {
    instead_.clear();
    if (!session().blocked) note(server::LinkNotes::kBlockedCommand, {});
  }
  return true;
}

void LinkedClient::after_request() {
  if (request_.secret && !replaying()) end().keep_secret();
  const bool queues = in_transaction();
  secret_transaction_ = queues && (secret_transaction_ || request_.secret);
  once_transaction_ = queues && (once_transaction_ || request_.once);
  if (request_.has_state) {
    has_quit_ = session().closing && !session().leaving;
    note_state();
    if (transaction() != nullptr) note_watched_keys(*transaction());
  }
  links_.receipts().request_ended(request_.joins && payload_bytes() < link::KeptFrames::kMaxLiteral / 2);
}

void LinkedClient::after_batch() {
  links_.receipts().seal();
  if (end().has_deliveries()) links_.take_deliveries(end().take_deliveries());
}

void LinkedClient::input_held() { links_.held_input().count(session()); }

bool LinkedClient::held_input_is_full() const { return links_.held_input().is_full(); }

void LinkedClient::silence_changed() {
  links_.count_silent(is_silent());
  if (!is_silent()) node_.blocking().reinstate(session().id);
}

Millis LinkedClient::blocks(Millis timeout, std::span<const std::string> run_as) {
  if (!run_as.empty()) {
    std::vector<std::string_view> words{kNoteCommand, kInstead};
    words.insert(words.end(), run_as.begin(), run_as.end());
    note(server::LinkNotes::kBlockedCommand, words);
  }
  if (timeout == Millis(0)) return timeout;
  return std::max(Millis(1), timeout - Millis(static_cast<int64_t>(end().waited_ms())));
}

// --- Receipts.

LinkedClient::Enclosure LinkedClient::begin_enclosure() {
  Effects& effects = node_.effects();
  return {effects.set_enclosing(true), effects.enclosed(), node_.keys().changes()};
}

void LinkedClient::end_enclosure(const Enclosure& before) {
  Effects& effects = node_.effects();
  // A script can keep its writes out of the stream, but they must not be repeated either.
  const bool changed = node_.keys().changes() != before.changes;
  const bool finished = !effects.held() && !node_.server().stopped();
  if (changed && request_.scripts && finished) effects.open_envelope(Effect::kNoDb, Effects::Reach::all);
  effects.set_enclosing(before.enclosing);
  const Effects::Enclosed count = effects.enclosed();
  if (count.effects == before.count.effects) return;
  wrote_ |= count.changes != before.count.changes;
  if (!std::exchange(unsealed_, true)) links_.receipts().enclosed(*this);
}

link::Receipt LinkedClient::seal(bool logged) {
  unsealed_ = false;
  return close_frame_with_receipt(std::exchange(wrote_, false), logged);
}

// --- Reads that receipts carry in place of their replies.

void LinkedClient::run_queued(std::span<const std::string_view> args, const std::function<void()>& command) {
  const size_t begin = payload_bytes();
  command();
  if (payload_bytes() >= begin + link::Read::kMinBytes) note_read(args, begin, true);
}

void LinkedClient::note_read(std::span<const std::string_view> args, size_t begin, bool in_exec) {
  if (replaying() || session().reply_mode != server::ReplyMode::on) return;
  std::string request = reproducing_request(node_, session(), args, in_exec);
  if (request.empty()) return;
  auto add = [this, read = link::Read{begin, payload_bytes() - begin, std::move(request)}]() mutable {
    end().add_read(std::move(read));
  };
  // A transaction that is undone loses its replies.
  AtomicUnit* const unit = in_exec ? node_.atomic_unit() : nullptr;
  unit != nullptr ? unit->defer(std::move(add)) : add();
}

// After a write such as the HSET that follows an HGETALL, no node could reproduce the reply. The reads therefore get a
// receipt of their own first.
void LinkedClient::record_reads_before(std::span<const std::string_view> write) {
  if (!may_change_reply(node_, write, end().kept().reads()) || !links_.receipts().may_record_reads()) return;
  node_.effects().open_envelope(Effect::kNoDb, Effects::Reach::all);
  if (!std::exchange(unsealed_, true)) links_.receipts().enclosed(*this);
  links_.receipts().seal();
}

std::string LinkedClient::abridge(const link::Receipt& receipt, bool logged) {
  std::string record;
  if (end().kept().reads().empty()) return record;
  record = StreamRecord::begin(StreamRecord::Kind::abridged_frames);
  ReadReproducer reproducer(node_);
  if (!link::put_abridged(record, receipt, logged, end().kept().unrecorded_reads(logged), std::ref(reproducer)))
    record.clear();
  return record;
}

// --- State.

// A resumed link logs in by certificate too, because the first link may have been lost before its first note arrived. Any
// note of a login then takes precedence.
void LinkedClient::begin_login() {
  if (server::log_in_as_any(node_.server(), session(), certified_users_)) {
    const std::string_view words[] = {kNoteCommand, link::kCertified, session().user_name()};
    return note(server::LinkNotes::kLogin, words);
  }
  if (!certified_users_.empty() && !replaying()) {
    server::log_refused_certificate(node_.server(), session(), certified_users_.back());
  }
  logged_out();
}

// Without a note, the certificate would log the client in again when it resumes.
void LinkedClient::logged_out() {
  if (certified_users_.empty() || session().authenticated) return Link::logged_out();
  static constexpr std::string_view kReset[] = {"RESET"};
  note(server::LinkNotes::kLogin, kReset);
}

void LinkedClient::logged_in(std::string_view user, std::string_view password) {
  Link::logged_in(user, password);
  restore_client_id();
}

// This waits for the login. Opening a link needs none, so a stranger could otherwise take an ID and receive the
// invalidations redirected to it.
void LinkedClient::restore_client_id() {
  if (link::is_client_id(former_client_id_))
    node_.server().set_client_id(session(), std::exchange(former_client_id_, 0));
}

void LinkedClient::subscription_changed(std::string_view command, std::string_view name, bool subscribed) {
  Link::subscription_changed(command, name, subscribed);
  const auto is_first_or_last = [&](size_t& count) { return subscribed ? ++count == 1 : --count == 0; };
  if (is_first_or_last(subscriptions_))
    subscribed ? links_.subscribers().add(*this) : links_.subscribers().remove(*this);
  const bool may_return = session().closing && !input_ended() && !has_quit_ && !must_not_resume();
  if (subscriptions_ == 0 && may_return && !replaying() && !read_only()) links_.subscriber_lost(id());
  const bool listens = command != "ssubscribe" && KeyspaceEvents::may_match(name, command == "psubscribe");
  if (!listens || !is_first_or_last(keyspace_subscriptions_)) return;
  if (!read_only()) subscribed ? links_.events().add_listener() : links_.events().remove_listener(may_return);
  note_event_classes();
}

void LinkedClient::note_event_classes() {
  const uint32_t classes = keyspace_subscriptions_ > 0 ? node_.config().notify_events : 0;
  if (replaying() || std::exchange(event_classes_, classes) == classes) return;
  const std::string number = std::to_string(classes);
  const std::string_view words[] = {kNoteCommand, kEvents, number};
  note(kEventsKey, classes != 0 ? std::span(words) : std::span<const std::string_view>());
}

void LinkedClient::note_watched_keys(const Transaction& transaction) {
  const size_t keys = transaction.watched_keys(), mirrored = std::exchange(mirrored_keys_, keys);
  if (keys > mirrored && !read_only())
    unreplicated_watch_ |= !links_.watches().add(id(), end().next_request(), transaction, mirrored);
  const bool watches = keys > 0 || transaction.stale();
  if (std::exchange(watches_, watches) == watches) return;
  static constexpr std::string_view kWords[] = {kNoteCommand, kWatched};
  note(server::LinkNotes::kWatch, watches ? std::span(kWords) : std::span<const std::string_view>());
  if (watches) return;
  unreplicated_watch_ = false;
  links_.watches().mirror().ended(id(), end().open_frame());
}

// The proxy has received the welcome, so it never claims the former link again.
void LinkedClient::restore_watched_keys() {
  WatchMirror& mirror = links_.watches().mirror();
  mirror.release(former_link_);
  if (!watches_) return mirror.release(id());
  Transaction& transaction = ClientState::of(session()).transaction;
  mirror.restore(id(), end().next_request(), node_.watches(), transaction);
  mirrored_keys_ = transaction.watched_keys();
}

bool LinkedClient::pinned() const {
  if (Link::pinned() || (transaction() != nullptr && (transaction()->refused() || unreplicated_watch_))) return true;
  if (subscriptions_ == 0) return false;
  return (event_classes_ != 0 && read_only()) || links_.subscribers().has_unplaced_messages() ||
         session().channels.contains(std::string(kInvalidations));
}

void LinkedClient::restored(int64_t offset) {
  server::Session& client = session();
  if (client.authenticated && !read_only()) links_.client_returned(client.subscribed(), former_link_);
  note_event_classes();
  restore_watched_keys();
  node_.note_write(client);  // WAIT counts the replicas that have everything so far
  if (client.tracking != nullptr && client.protocol() == 3) {
    client.reply().push(2);
    client.reply().bulk("invalidate");
    client.reply().null();
  }
  if (!client.subscribed()) return;
  const bool unknown_history = read_only() && !reading_->seen();
  if (unknown_history || !links_.subscribers().send_missed_messages(client, offset, keyspace_subscriptions_ > 0))
    client.close_after_reply();
}

}  // namespace holdfast::node
