#include "sentinel/proxy/io/read_router.h"

#include <algorithm>
#include <utility>

#include "common/base/random.h"
#include "common/log/log.h"

namespace holdfast::sentinel::proxy {

namespace {

using State = ProxiedClient::State;

constexpr size_t kMovesInSweep = 32;  // to rebalance
constexpr int kProbeKeepaliveSeconds = 15;
constexpr std::string_view kReadsUnsupported =
    "-ERR No node of this group can make a connection read-only. The proxy's read port needs Holdfast on the nodes.";

Upstream::Context for_readers(const Upstream::Context& shared, Upstream::Owner& owner) {
  return {shared.io, shared.clock, shared.options, shared.passwords, shared.encryption, shared.trunks, owner, true};
}

}  // namespace

ReadRouter::ReadRouter(const Upstream::Context& context, const SentinelLinks& sentinels, Client::Owner& server)
    : context_(context),
      sentinels_(sentinels),
      server_(server),
      chooser_(context.options.availability_zone, context.options.read_max_lag, system_random()) {}

// --- Nodes.

ReadRouter::Target::Target(ReadRouter& owner, const Endpoint& node)
    : router(owner),
      address(node),
      upstream(for_readers(owner.context_, *this)),
      probe(owner.context_.io, owner.context_.clock,
            {.address = node,
             .source_address = owner.context_.options.bind_source_addr,
             .keepalive_seconds = kProbeKeepaliveSeconds,
             .encryption = owner.context_.encryption,
             .limits = {.max_bulk = 64 * 1024, .max_items = 64}},
            owner.chooser_, [&owner] { owner.update(owner.context_.clock.now()); }) {}

Millis ReadRouter::down_after() const { return std::max(sentinels_.down_after(), Millis(1000)); }

// A proxy without a read port may have taken over the clients of one.
void ReadRouter::listed(const std::vector<Endpoint>& replicas) {
  if (!context_.options.has_read_port() && targets_.empty()) return;
  chooser_.listed(sentinels_.locator().primary(), replicas, context_.clock.now());
  add_targets();
}

void ReadRouter::add_targets() {
  for (const auto& [address, node] : chooser_.nodes()) {
    if (const auto [target, added] = targets_.try_emplace(address, *this, address); added) target->second.probe.ask();
  }
}

void ReadRouter::update(Instant now) {
  chooser_.update(down_after(), now);
  for (auto& [address, target] : targets_) {
    const ReplicaChooser::Node& node = chooser_.nodes().at(address);
    if (!std::exchange(target.supported, node.status.has_value()) && target.supported)
      target.upstream.set_address(address);
    if (!node.answered || std::exchange(target.logged, node.standing) == node.standing) continue;
    log::notice("The read port now treats {}:{} as {}{}{}.", address.host, address.port, name_of(node.standing),
                target.probe.problem().empty() ? "" : ": ", target.probe.problem());
  }
  to_place_.merge(unplaced_);
  admit(now);
}

void ReadRouter::sweep(Instant now) {
  chooser_.forget_unlisted();
  std::erase_if(targets_, [&](const auto& entry) { return !chooser_.nodes().contains(entry.first); });
  for (auto& [address, target] : targets_) {
    target.probe.ask();
    if (target.supported) target.upstream.keep_watching();
  }
  update(now);
  move_clients(now);
}

bool ReadRouter::is_down() const {
  return std::ranges::none_of(chooser_.nodes(), [](const auto& entry) { return serves(entry.second.standing); });
}

ReadFacts ReadRouter::facts() const {
  ReadFacts facts{.enabled = context_.options.has_read_port(), .held = unplaced_.size(), .moves = moves_};
  for (const auto& [address, node] : chooser_.nodes()) {
    facts.nodes.push_back({address, node.standing, node.status ? node.status->zone : "", node.clients});
  }
  return facts;
}

// --- Placing clients.

void ReadRouter::enter(Client& client) {
  Reader& reader = readers_[client.id];
  if (std::exchange(reader.linked, false)) {
    reader.lost_at = context_.clock.now();
    targets_.at(*reader.node).probe.ask();
  }
  if (!unplaced_.contains(client.id)) to_place_.insert(client.id);
}

void ReadRouter::leave(Client& client) {
  if (auto reader = readers_.extract(client.id); reader && reader.mapped().node) {
    targets_.at(*reader.mapped().node).upstream.leave(client);
    chooser_.remove_client(*reader.mapped().node);
  }
  to_place_.erase(client.id);
  unplaced_.erase(client.id);
  slow_reads_.abandoned(client.core.tag());
}

void ReadRouter::admit_readers(Instant now) {
  for (const uint64_t id : std::exchange(to_place_, {})) place(client_of(id), readers_.at(id), now);
  update_quarantine(now);
  for (auto& [address, target] : targets_) target.upstream.admit(now);
}

// A client returns to a node that has survived, because only that node knows whether it has closed the link on purpose.
void ReadRouter::place(Client& client, Reader& reader, Instant now) {
  if (reader.lost_at) {
    const auto survived = chooser_.survived(*reader.node, *reader.lost_at);
    if (!survived) return void(unplaced_.insert(client.id));
    reader.lost_at.reset();
    if (!*survived) {
      if (const auto failed = targets_.find(*reader.node); failed != targets_.end())
        notices_lost(failed->second, Loss::replaced);
      client.core.node_failed();
      slow_reads_.abandoned(client.core.tag());
      assign(reader, std::nullopt, now);
    }
  }
  if (!reader.node || !serves(chooser_.nodes().at(*reader.node).standing)) assign(reader, chooser_.choose(now), now);
  const bool is_new = client.core.state() == State::held && !client.core.has_been_linked();
  if (!reader.node && is_new && chooser_.is_unsupported()) client.core.refuse(kReadsUnsupported);
  if (client.core.state() == State::ended) return server_.serve_soon(client);
  reader.node ? targets_.at(*reader.node).upstream.enter(client) : void(unplaced_.insert(client.id));
}

void ReadRouter::assign(Reader& reader, const std::optional<Endpoint>& node, Instant now) {
  if (reader.node) chooser_.remove_client(*reader.node);
  if (node) chooser_.add_client(*node);
  reader.node = node;
  reader.placed_at = now;
}

void ReadRouter::attempt_succeeded(Client& client) {
  Reader& reader = readers_.at(client.id);
  reader.linked = true;
  targets_.at(*reader.node).upstream.attempt_succeeded(client);
  client.core.enforce(quarantined_);
}

void ReadRouter::attempt_failed(Client& client, std::string_view problem) {
  targets_.at(*readers_.at(client.id).node).upstream.attempt_failed(client, problem);
  refused(client);
}

void ReadRouter::Target::connect_ended(Client& client) {
  if (client.core.state() == State::held) router.refused(client);
  router.context_.owner.connect_ended(client);
}

void ReadRouter::refused(Client& client) {
  Reader& reader = readers_.at(client.id);
  const Instant now = context_.clock.now();
  chooser_.refused_client(*reader.node, now);
  assign(reader, std::nullopt, now);
}

// --- Moving clients.

// A detached node delivers no messages, and may not reply to reads, so all of its clients move at the same time.
void ReadRouter::move_clients(Instant now) {
  const uint64_t limit = moves_ + kMovesInSweep;
  for (auto& [id, reader] : readers_) {
    if (!reader.node || reader.lost_at) continue;
    Client& client = client_of(id);
    if (client.core.state() != client.known_state) continue;  // the server has yet to act on that
    const auto slow = slow_reads_.notice_about(client.core.tag(), now - down_after());
    if (slow && reader.linked && client.core.is_named_by(*slow)) continue;
    // While a node refuses links, its waiting room admits only one client at a time.
    const bool stuck = client.ticket && chooser_.refuses_clients(*reader.node, now);
    if (stuck || chooser_.must_leave(*reader.node, !client.core.survives_link_loss(), now)) {
      detach(client, reader, now);
      if (!reader.linked) assign(reader, std::nullopt, now);
    } else if (chooser_.is_detached(*reader.node) ? client.core.can_change_node()
                                                  : moves_ < limit && client.core.is_movable()) {
      if (const auto better = chooser_.rebalance(*reader.node, reader.placed_at, now))
        move(client, reader, *better, now);
    }
  }
}

void ReadRouter::follow_cursor(Client& client, uint64_t tag, Instant now) {
  const auto reader = readers_.find(client.id);
  if (reader == readers_.end() || !reader->second.linked || !client.core.is_movable()) return;
  if (const auto node = chooser_.owner_of_cursor(tag, now)) move(client, reader->second, *node, now);
}

void ReadRouter::move(Client& client, Reader& reader, const Endpoint& node, Instant now) {
  reader.linked = false;
  detach(client, reader, now);
  assign(reader, node, now - ReplicaChooser::kSettled);  // newer nodes have not been considered yet
  ++moves_;
}

// The server then passes the client to enter(). It counts an interruption only if the reader is still `linked`.
void ReadRouter::detach(Client& client, Reader& reader, Instant now) {
  targets_.at(*reader.node).upstream.leave(client);
  client.core.link_lost(true, now);
  if (!reader.linked) client.known_state = State::held;
  server_.serve_soon(client);
}

// --- Slow reads.

void ReadRouter::take_notice(Target& target, const link::RunningNotice& notice) {
  const Instant now = context_.clock.now();
  const link::RunningNotice last = std::exchange(target.notice, notice);
  const bool is_new = last.tag != notice.tag || last.position != notice.position;
  const bool blames = is_evidence(notice, down_after()) && (is_new || !is_evidence(last, down_after()));
  if (is_new || blames) {
    target.noticed_client = 0;
    for (const auto& [id, reader] : readers_) {
      if (reader.node != target.address) continue;
      Client& client = client_of(id);
      if (blames && client.core.take_notice(notice)) {
        log::warning(
            "The node {}:{} {} a read from {}. If the node fails before it replies, the read gets an error.",
            target.address.host, target.address.port,
            notice.crashed ? "has crashed while executing" : fmt::format("has spent {} ms on", notice.duration.count()),
            client.origin());
      }
      if (const auto request = client.core.fingerprint_of(notice)) {
        slow_reads_.add(notice, *request);
        target.noticed_client = id;
      }
    }
  }
  slow_reads_.take_notice(notice, sentinels_.busy_tolerance(), now);
  if (!notice.crashed && !explains_failover(notice, sentinels_.busy_tolerance()))
    chooser_.runs_slow_read(target.address, now);
  update_quarantine(now);
}

void ReadRouter::notices_lost(Target& target, Loss loss) {
  if (!may_be_fatal(target.notice, loss)) return;
  const link::RunningNotice fatal = target.notice;
  target.notice.ended = true;
  Client* client = target.noticed_client == 0 ? nullptr : context_.owner.find(target.noticed_client);
  if (client != nullptr && client->core.take_fatal_request(fatal)) {
    log::warning("The node {}:{} was lost while executing a read from {}. No other node will execute that read.",
                 target.address.host, target.address.port, client->origin());
  }
  const Instant now = context_.clock.now();
  slow_reads_.take_notice(fatal, sentinels_.busy_tolerance(), now);
  update_quarantine(now);
}

void ReadRouter::update_quarantine(Instant now) {
  for (const auto& [address, target] : targets_) {
    const Client* client = target.noticed_client == 0 ? nullptr : context_.owner.find(target.noticed_client);
    if (client != nullptr && client->core.input_ended()) slow_reads_.abandoned(client->core.tag());
  }
  std::vector<link::Fingerprint> requests = slow_reads_.quarantined(down_after(), now);
  if (requests == quarantined_) return;
  quarantined_ = std::move(requests);
  for (const auto& [id, reader] : readers_) {
    if (Client& client = client_of(id); client.core.enforce(quarantined_)) server_.serve_soon(client);
  }
}

}  // namespace holdfast::sentinel::proxy
