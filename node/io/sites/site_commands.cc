// The part of SiteDriver that serves SITE, PUBLISH, INFO and a shutdown.
#include <utility>

#include "node/io/sites/site_driver.h"

namespace holdfast::node {

namespace {

std::string_view peer_state_name(const sites::PeerInfo& peer) {
  if (!peer.configured) return "unconfigured";
  switch (peer.state) {
    case sites::PeerState::connecting:
      return "connecting";
    case sites::PeerState::comparing:
      return "comparing";
    case sites::PeerState::diverged:
      return "diverged";
    case sites::PeerState::syncing:
      return "syncing";
    case sites::PeerState::donating:
      return "donating";
    case sites::PeerState::catching_up:
      return "catching_up";
    case sites::PeerState::linked:
      return "linked";
  }
  return {};
}

void reply_with(server::Session& session, const Result<>& result) {
  result ? session.reply().ok() : session.reply().error("ERR " + result.error().text);
}

}  // namespace

Result<> SiteDriver::check_active() const {
  if (node_.cluster() != nullptr) return fail("active-active replication is not available in cluster mode");
  if (settings_.name.empty()) return fail("this node has no site-name");
  if (node_.is_replica()) return fail("this node is a replica");
  if (!group_.is_confirmed_primary()) return fail("this node is not a confirmed primary");
  if (sync_.installing() || node_.loading()) return fail("this node is replacing its dataset");
  if (keeps_state()) return fail("the data of this node belongs to site {}; correct site-name", dataset_.state().name);
  if (group_.stream_frozen()) return fail("writes are paused on this node");
  if (machine_ == nullptr) return fail("this node has not started its site links yet");
  return {};
}

// A command may follow CONFIG SET or a promotion before the next step has run.
Result<> SiteDriver::prepare_command() {
  if (stepping_ || within_command()) return fail("this node is busy with another command");
  update_machine();
  if (node_.site().configured) wake();
  return check_active();
}

void SiteDriver::hello(server::Session& session, std::string_view greeting) {
  if (greeting.size() > sites::kMaxControlBytes) return reply_with(session, fail("the greeting is too long"));
  if (session.type != server::ClientType::normal || session.monitor || session.tracking != nullptr)
    return reply_with(session, fail("a site link needs a connection that receives no other messages"));
  const Result<> ready = prepare_command();
  reply_with(session, ready);
  // An empty greeting only asks whether this node would accept the call.
  if (ready && !greeting.empty()) connections_.adopt(session, greeting);
}

// The client also waits while a primary is paused or has yet to be confirmed.
void SiteDriver::wait(server::Session& session, Millis timeout) {
  if (!is_named_primary()) return reply_with(session, check_active());
  waits_.add(session, timeout);
  wake();
}

void SiteDriver::join(server::Session& session, std::string_view peer) {
  const Result<> ready = prepare_command();
  reply_with(session, ready ? machine_->join(peer) : ready);
}

void SiteDriver::forget(server::Session& session, std::string_view peer) {
  const Result<> ready = prepare_command();
  reply_with(session, ready ? machine_->forget(peer) : ready);
}

bool SiteDriver::forwards(std::string_view channel) const {
  return settings_.forward_pubsub && !sites::stays_at_its_site(channel);
}

// The end of the turn schedules the step that sends it.
void SiteDriver::forward(const sites::Publication& publication) {
  if (machine_ != nullptr) return machine_->forward(publication);
  publications_.dropped += machine_options().peers.size();
}

SiteService SiteDriver::service() const {
  const sites::KnownReadiness& known = continuity_.readiness;
  if (machine_ != nullptr) {
    if (machine_->data_access() != sites::DataAccess::allowed) return SiteService::waiting;
    return machine_->readiness().behind ? SiteService::behind : SiteService::caught_up;
  }
  if (!node_.is_replica() && keeps_state()) return SiteService::unnamed;
  const bool waits =
      node_.is_replica() ? known.replica_waits(node_.site().has_state) : !known.last() || known.last()->waiting;
  if (waits && node_.site().configured) return SiteService::waiting;
  return known.last() && known.last()->behind && !name_removed_ ? SiteService::behind : SiteService::caught_up;
}

SiteFacts SiteDriver::facts() const {
  const sites::SiteState& state = dataset_.state();
  SiteFacts facts{.name = settings_.name,
                  .dataset = state.dataset,
                  .round = state.round,
                  .metadata_limit = metadata_limit(),
                  .syncs = syncs_,
                  .sent_bytes = connections_.sent_bytes(),
                  .received_bytes = connections_.received_bytes(),
                  .publications = publications_,
                  .service = site_service(node_.site())};
  if (facts.service == SiteService::unnamed) facts.missing_name = state.name;
  if (node_.site().has_state) {
    facts.metadata_keys = dataset_.metadata_keys();
    facts.metadata_bytes = dataset_.metadata_bytes();
  }
  if (machine_ == nullptr) {
    if (!is_named_primary()) return facts;
    for (const std::string& name : machine_options().peers) {
      const sites::Standing standing = state.standing_of(name);
      facts.peers.push_back({.name = name,
                             .state = "connecting",
                             .reason = check_active().error().text,
                             .member = standing.incarnation != 0 && !standing.forgotten});
    }
    return facts;
  }
  facts.publications = publications_ + machine_->publication_counts();
  facts.rounds_stalled = machine_->rounds_stalled();
  if (facts.rounds_stalled) facts.laggard = machine_->laggard();
  const Result<> active = check_active();
  for (const sites::PeerInfo& peer : machine_->peers()) {
    facts.peers.push_back({.name = peer.name,
                           .state = peer_state_name(peer),
                           .reason = active ? peer.reason : active.error().text,
                           .member = peer.member,
                           .clock_ahead_by = peer.clock_ahead_by,
                           .lag = peer.lag,
                           .protocol = peer.protocol,
                           .gets_publications = settings_.forward_pubsub && peer.takes_publications});
  }
  return facts;
}

std::vector<std::string> SiteDriver::linked_peers() const {
  std::vector<std::string> names;
  if (machine_ == nullptr || applied_.name != settings_.name) return names;
  for (sites::PeerInfo& peer : machine_->peers()) {
    if (peer.state == sites::PeerState::linked || peer.state == sites::PeerState::catching_up)
      names.push_back(std::move(peer.name));
  }
  return names;
}

bool SiteDriver::begin_drain() {
  drain_has_sent_all_ = false;
  return !within_command() && !linked_peers().empty() && dataset_.metadata_keys() > 0;
}

// Steps leave the machine alone while writes are paused, so this uses only the events that propagate nothing.
bool SiteDriver::drain() {
  if (within_command()) return true;
  parts_.server.refresh_now();
  const std::vector<std::string> peers = linked_peers();
  if (peers.empty()) return false;
  connections_.report_closed(*machine_);
  if (drain_has_sent_all_) return connections_.finishing();
  drain_has_sent_all_ = !machine_->flush();
  if (drain_has_sent_all_) connections_.finish(peers);
  return true;
}

}  // namespace holdfast::node
