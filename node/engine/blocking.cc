#include "node/engine/blocking.h"

#include <algorithm>

#include "common/session/session_link.h"
#include "node/collections/stream_object.h"
#include "node/engine/admission.h"
#include "node/engine/execution_unit.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/engine/redirections.h"
#include "node/engine/statistics.h"

namespace holdfast::node {

namespace {

// About 100 years: as good as for ever, and far from the clock's end.
constexpr Millis kLongestTimeout{int64_t{100} * 365 * 24 * 3600 * 1000};
// How often a command that is due looks whether the pause of writes has ended.
constexpr Millis kPauseCheck{100};
constexpr Millis kDepartureCheck{1};

}  // namespace

void Blocking::block(Call& call, std::span<const std::string_view> keys, Millis timeout, BlockedReply reply,
                     const Options& options) {
  call.blocked = true;
  if (call.woken) return run_again_in(call.session.id, options.again_in);  // it keeps its place
  if (call.in_exec || call.origin != Origin::client) {
    call.blocked = false;
    return reply == BlockedReply::null ? call.reply.null() : call.reply.null_array();
  }
  if (call.session.link != nullptr) timeout = node_.links()->blocks(call.session, timeout, options.run_as);
  std::vector<std::string_view> words(call.args.begin(), call.args.end());
  if (!options.run_as.empty()) words.assign(options.run_as.begin(), options.run_as.end());
  BlockedClients::Waiter waiter{.wishes = {},
                                .command = OwnedCommand(words, OwnedCommand::Long::taken),
                                .claim_idle = options.claim_idle,
                                .timeout_error = options.timeout_error};
  waiter.wishes.reserve(keys.size());
  for (size_t i = 0; i < keys.size(); ++i) {
    BlockedClients::Need need{.type = options.type, .group = std::string(options.group)};
    if (!options.after.empty()) need.reads = true, need.after = options.after[i];
    waiter.wishes.push_back({{call.db(), std::string(keys[i])}, std::move(need)});
  }
  if (timeout.count() > 0) waiter.deadline = node_.server().now() + std::min(timeout, kLongestTimeout);
  const bool earlier = waiter.deadline < clients_.deadline();
  const Instant deadline = waiter.deadline;
  clients_.add(call.session.id, std::move(waiter));
  sessions_[call.session.id] = &call.session;
  call.session.answer_later();
  if (earlier) node_.process().wake_at(deadline);
  run_again_in(call.session.id, options.again_in);
}

void Blocking::run_again_in(uint64_t client, std::optional<Millis> wait) {
  if (!wait) return;
  const Instant due = node_.server().now() + std::min(*wait, kLongestTimeout);
  const bool earlier = due < clients_.deadline();
  clients_.run_again_at(client, due);
  if (earlier) node_.process().wake_at(due);
}

void Blocking::serve_ready() {
  if (serving_ || node_.effects().held()) return;
  serving_ = true;
  node_.server().gate().depend_on(UINT64_MAX);  // the replies sent here depend on all that is logged
  while (const auto key = clients_.next_ready()) serve_key(*key);
  serving_ = false;
}

// Runs a client's command only if the key holds something for it: a push of one element runs one of thousands. Removes
// the key if it has expired, as a command that finds it would.
void Blocking::serve_key(const BlockedClients::Key& key) {
  ExecutionUnit::open_keyspace(node_, Origin::client);
  const auto present = [&] { return node_.keys().peek(key.first, key.second); };
  const auto holds = [&](ValueType type) {
    const Entry* entry = present();
    return entry != nullptr && entry->type() == type;
  };
  for (const ValueType type : {ValueType::list, ValueType::zset}) {
    for (uint64_t ticket = 0; holds(type);) {
      const auto client = clients_.next_taker(key, type, {}, ticket);
      if (!client) break;
      try_again(*client, key.second);
    }
  }
  if (holds(ValueType::stream)) {
    const auto& stream = static_cast<const StreamObject&>(*present()->object());
    const StreamId last = stream.size() == 0 ? StreamId() : stream.last_live_id();
    for (const uint64_t client : clients_.readers(key, last)) try_again(client, key.second);
  }
  for (const std::string& group : clients_.groups(key)) {
    for (uint64_t ticket = 0; news_for(present(), group);) {
      const auto client = clients_.next_taker(key, ValueType::stream, group, ticket);
      if (!client) break;
      try_again(*client, key.second);
    }
    // What others have taken may be left pending.
    for (const uint64_t client : clients_.idle_claimers(key, group)) {
      run_again_in(client, clients_.find(client)->claim_idle);
    }
  }
  node_.effects().flush();
}

// Returns whether there may be news for the clients that wait in this group: new entries, some that XNACK gave back, or
// that the group has gone.
bool Blocking::news_for(const Entry* entry, std::string_view group) const {
  if (entry == nullptr || entry->type() != ValueType::stream) return true;
  const auto& stream = static_cast<const StreamObject&>(*entry->object());
  const StreamGroup* known = stream.find_group(group);
  if (known == nullptr || (stream.size() > 0 && stream.last_live_id() > known->last_id)) return true;
  return known->released_count() > 0 && known->earliest_delivery_ms() == 0;
}

void Blocking::try_again(uint64_t client, std::string_view key) {
  const BlockedClients::Waiter* waiter = clients_.find(client);
  server::Session* session = waiting_session(client);
  if (waiter == nullptr || session == nullptr) return;
  std::vector<std::string_view> args;
  waiter->command.views(args);
  CommandTable::Entry* command = node_.look_up(args);
  if (command == nullptr) return end_wait(*session, "ERR command not available");  // renamed since
  // An element for a client that has left would be lost, so the next client gets it, or this one once that is ruled out.
  if (command->spec->has(command::kWrite)) {
    if (session->link != nullptr && session->link->is_silent()) return clients_.set_aside(client);
    if (session->may_have_left()) return run_again_in(client, kDepartureCheck);
  }
  node_.server().refresh_now();
  const Request request(*session, args, *command, Origin::client);
  const auto attempt = [&] {
    const bool served = ExecutionUnit(node_, request).run(request, &key);
    if (!served) return session->output_ready();
    forget(client);
    session->go_on();
  };
  session->link == nullptr ? attempt() : node_.links()->wake(*session, std::ref(attempt));
}

server::Session* Blocking::waiting_session(uint64_t client) const {
  const auto found = sessions_.find(client);
  return found == sessions_.end() || found->second->closing ? nullptr : found->second;
}

void Blocking::reinstate(uint64_t client) {
  if (clients_.reinstate(client)) run_again_in(client, Millis(0));
}

void Blocking::forget(uint64_t client) {
  clients_.remove(client);
  sessions_.erase(client);
}

void Blocking::end_wait(server::Session& session, std::string_view error) {
  const BlockedClients::Waiter* waiter = clients_.find(session.id);
  if (waiter == nullptr) return;
  std::vector<std::string_view> args;
  waiter->command.views(args);
  command::CommandInfo* command = node_.look_up(args);
  if (error.empty()) error = waiter->timeout_error;
  // A pop that times out is a write that changed nothing.
  if (error.empty() && command != nullptr && command->spec->has(command::kWrite)) ExecutionUnit::confirm_primary(node_);
  if (command != nullptr) ++command->stats.calls;
  if (command != nullptr && !error.empty()) ++command->stats.failed;
  forget(session.id);
  session.answer([&](resp::Writer& reply) {
    if (error.empty()) return reply.null_array();
    reply.error(error);
    node_.statistics().count_error(fmt::format("-{}", error));
  });
}

void Blocking::end_overdue() {
  for (const uint64_t id : clients_.overdue(node_.server().refresh_now())) {
    server::Session* session = waiting_session(id);
    session != nullptr ? end_wait(*session) : forget(id);
  }
  if (!serving_ && !node_.effects().held()) run_due();
  const Instant next = clients_.deadline();
  // In the middle of a script, what is due stays so.
  if (next != Instant::max()) node_.process().wake_at(std::max(next, node_.server().now() + Millis(1)));
}

void Blocking::run_due() {
  const std::vector<uint64_t> due = clients_.take_due(node_.server().now());
  if (due.empty()) return;
  if (node_.server().paused() != server::Server::Pause::none || node_.admission().write_status().held()) {
    for (const uint64_t id : due) run_again_in(id, kPauseCheck);
    return;
  }
  serving_ = true;
  node_.server().gate().depend_on(UINT64_MAX);
  ExecutionUnit::open_keyspace(node_, Origin::client);
  for (const uint64_t id : due) {
    const BlockedClients::Waiter* waiter = clients_.find(id);
    if (waiter == nullptr) continue;
    std::vector<std::string> keys;
    for (const auto& wish : waiter->wishes) keys.push_back(wish.key.second);
    for (const std::string& key : keys) try_again(id, key);  // does nothing once the client has been served
  }
  node_.effects().flush();
  serving_ = false;
  serve();  // BLMOVE may have pushed an element.
}

void Blocking::end_redirected() {
  if (serving_ || node_.effects().held()) return;
  std::vector<std::string_view> args;
  for (const uint64_t id : clients_.all()) {
    server::Session* session = waiting_session(id);
    if (session == nullptr) continue;
    clients_.find(id)->command.views(args);
    CommandTable::Entry* command = node_.look_up(args);
    if (command == nullptr) continue;
    if (const auto refused = node_.redirections()->refusal_to_wait({*session, args, *command, Origin::client})) {
      end_wait(*session, *refused);
    }
  }
}

void Blocking::end_all() {
  for (const uint64_t id : clients_.all()) {
    server::Session* session = waiting_session(id);
    if (session == nullptr) continue;
    end_wait(*session, "UNBLOCKED force unblock from blocking operation, instance state changed (master -> replica?)");
    session->close_after_reply();
  }
}

}  // namespace holdfast::node
