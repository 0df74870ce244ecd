#include "node/links/read_service.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/server/server.h"
#include "node/engine/admission.h"
#include "node/engine/client_state.h"
#include "node/engine/commit_gate.h"
#include "node/engine/node.h"
#include "node/engine/site_control.h"
#include "node/keyspace/scan_cursor.h"
#include "node/proxy/resume_verdict.h"

namespace holdfast::node {

namespace {

// Under `appendfsync always`, messages and reads of new data wait for the disk, although the replica's offset keeps up.
bool replies_wait_for_disk(Node& node) {
  constexpr Millis kTooSlow{500};
  const WriteWaits& waits = node.admission().write_waits();
  return waits.slow() && waits.disk >= kTooSlow && node.commit_gate().waits_for(CommitGate::Requirement::aof);
}

link::NodeStatus::Site site_for_proxies(const SiteParts& site) {
  using Site = link::NodeStatus::Site;
  if (!site.configured && !site.has_state) return Site::none;
  return site_service(site) == SiteService::caught_up ? Site::caught_up : Site::behind;
}

}  // namespace

// A replica without a position has restarted and not synced yet, so its data may be empty or of any age.
bool serves_reads(Node& node, const ReplicationLog& stream) {
  if (node.loading()) return false;
  if (!node.is_replica()) return !node.site().configured || !node.admission().write_status().has(Obstacle::loading);
  if (site_service(node.site()) == SiteService::waiting) return false;
  const RoleControl& role = node.role_control();
  return !role.recovering() && (role.link_up() || (node.config().serve_stale_data && stream.resume_position()));
}

link::NodeStatus status_for_proxies(Node& node, const ReplicationLog& stream, bool announced) {
  using State = link::NodeStatus::State;
  const auto state = [&] {
    const WriteStatus status = node.admission().write_status();
    if (status.has(Obstacle::busy)) return State::busy;
    if (!serves_reads(node, stream)) return State::unavailable;
    if (!node.is_replica()) return status.may_be_replaced() ? State::detached : State::primary;
    if (!announced) return State::unannounced;
    if (replies_wait_for_disk(node)) return State::detached;
    return node.role_control().link_up() && !status.has(Obstacle::too_few_voters) ? State::replica : State::detached;
  };
  return {state(),
          stream.id(),
          stream.id2(),
          stream.offset(),
          node.config().availability_zone,
          scan_tag(node.keys().seed()),
          site_for_proxies(node.site())};
}

ReadOnlyLink::ReadOnlyLink(Node& node, const ReplicationLog& stream, const std::optional<link::Claim>& claim)
    : node_(node), stream_(stream), opened_(node.server().now()) {
  if (!claim) return;
  const HistoryPosition former =
      claim->history == stream.id2() ? stream.former() : shared_with(stream.history(), claim->history);
  if (claim->history == stream.id()) {
    seen_ = claim->offset;
  } else if (!former.id.is_zero()) {
    seen_ = std::min(claim->offset, former.offset);
  }
}

bool ReadOnlyLink::must_wait(server::Session& session, std::span<const std::string_view> args, Millis hold_time,
                             const ReplicaShortage& shortage) {
  constexpr Seconds kCatchUp{1};
  const Instant now = node_.server().now();
  // Otherwise the client's reads would go back in time, and it would get some messages again.
  if (seen_ > stream_.offset() && now - opened_ < kCatchUp && node_.role_control().link_up()) return true;
  if (serves_reads(node_, stream_) && (!is_unconfirmed(session, args) || shortage.has_outlasted(hold_time, now))) {
    refusing_since_.reset();
    return false;
  }
  // The proxy is about to move the client, or a failover is about to end, so an error would be needless.
  if (!refusing_since_) refusing_since_ = now;
  return now - *refusing_since_ < hold_time;
}

std::optional<uint64_t> ReadOnlyLink::foreign_cursor(std::span<const std::string_view> args) const {
  if (args.size() < 2 || args[0].size() < 4 || args[0].size() > 5) return std::nullopt;
  const bool of_keys = iequals(args[0], "scan");
  if (!of_keys && (args.size() < 3 || !iequals(args[0].substr(1), "scan"))) return std::nullopt;
  const uint64_t tag = parse_uint64(args[of_keys ? 1 : 2]).value_or(0) >> kScanPositionBits;
  return tag == 0 || tag == scan_tag(node_.keys().seed()) ? std::nullopt : std::optional(tag);
}

// The proxy leaves the client here if that node is gone. The scan then starts over.
ReadOnlyLink::Move ReadOnlyLink::await_move() {
  constexpr Millis kPatience{250};
  const Instant now = node_.server().now();
  if (!asked_to_move_) return asked_to_move_ = now, Move::ask;
  if (now - *asked_to_move_ < kPatience) return Move::wait;
  asked_to_move_.reset();
  return Move::stay;
}

// Returns whether strict mode would reject the request with NOREPLICAS.
bool ReadOnlyLink::is_unconfirmed(server::Session& session, std::span<const std::string_view> args) const {
  if (!node_.server().gate().holding() || !node_.admission().write_status().has(Obstacle::too_few_voters)) return false;
  CommandTable::Entry* command = node_.look_up(args);
  if (command == nullptr || command->spec->has(command::kWrite)) return false;
  Request request(session, args, *command, Origin::client);
  if (request.spec().has(command::kRunsTransaction)) request.flags |= ClientState::of(session).transaction.flags();
  return node_.admission().shows_uncommitted(request);
}

}  // namespace holdfast::node
