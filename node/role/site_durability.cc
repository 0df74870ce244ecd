#include "node/role/site_durability.h"

#include <algorithm>
#include <utility>

#include "node/role/membership.h"
#include "node/sites/rounds.h"
#include "node/strict/strict_machine.h"

namespace holdfast::node {

using sites::Durability;

// Redis, Valkey and earlier versions do not announce their priority. Tools such as redis-cli announce no port.
bool SiteDurability::may_be_promoted(const ReplicaRow& replica) const {
  const Identity* identity = membership_.peer_at({replica.ip, replica.port});
  if (identity == nullptr) return replica.port != 0 && !membership_.joined();
  return !identity->unpromotable && (identity->joined || !membership_.joined());
}

bool SiteDurability::has_site_name(const ReplicaRow& replica) const {
  const Identity* identity = membership_.peer_at({replica.ip, replica.port});
  return identity != nullptr && identity->site == env_.config.site_name;
}

// A replica still counts while it reconnects, as each one without the name does when this node gets its site-name.
bool SiteDurability::replicas_have_site_name() const {
  auto absent = unnamed_;
  for (const ReplicaRow& row : env_.links.replicas()) {
    if (may_be_promoted(row) && !has_site_name(row)) return false;
    absent.erase({row.ip, row.port});
  }
  return absent.empty();
}

void SiteDurability::expect_replicas() {
  successors_.clear();
  unnamed_.clear();
  expected_replicas_ = membership_.known_replicas();
  expected_until_ = env_.clock.now() + sites::Rounds::kAbsentReplicaTimeout;
}

void SiteDurability::note_replicas() {
  if (env_.config.site_name.empty()) return;
  const Instant now = env_.clock.now();
  size_t online = 0;
  for (const ReplicaRow& row : env_.links.replicas()) {
    if (row.state != "online") continue;
    ++online;
    const Endpoint address{row.ip, row.port};
    successors_.erase(address);
    unnamed_.erase(address);
    if (may_be_promoted(row)) (has_site_name(row) ? successors_ : unnamed_)[address] = now - Seconds(row.lag_s);
  }
  if (online >= expected_replicas_) expected_replicas_ = 0;
  const auto is_gone = [&](const auto& each) { return now - each.second >= sites::Rounds::kAbsentReplicaTimeout; };
  std::erase_if(successors_, is_gone);
  std::erase_if(unnamed_, is_gone);
}

// No fsync is requested. A site's AOF is synced at least every second, and rounds would otherwise make that ten times.
int64_t SiteDurability::request() {
  note_replicas();
  if (!strict_.voters() && !successors_.empty()) env_.links.ask_for_acks();
  const int64_t ticket = tickets_.empty() ? 1 : tickets_.rbegin()->first + 1;
  const auto aof = env_.host.aof_progress();
  tickets_[ticket] = {std::min(env_.stream.written(), env_.stream.offset()), aof ? aof->appended : AofOffset{}};
  if (tickets_.size() > 2 * sites::kMaxMembers) tickets_.erase(tickets_.begin());
  return ticket;
}

Durability SiteDurability::check(int64_t ticket) const {
  const auto found = tickets_.lower_bound(ticket);  // A later ticket stands in for one that has been dropped.
  if (found == tickets_.end()) return Durability::pending;
  const Offsets& wanted = found->second;
  const auto aof = env_.host.aof_progress();
  if (aof && (!aof->has_base || aof->synced < wanted.aof)) return Durability::pending;
  if (!strict_.has_record()) return check_replicas(wanted.stream);
  const bool committed = strict_.voters() && strict_.restore_committed() && strict_.committed() >= wanted.stream;
  return committed ? Durability::reached : Durability::pending;
}

// A replica behind a partition stays connected until repl-timeout, so silence counts as absence too.
Durability SiteDurability::check_replicas(int64_t offset) const {
  constexpr int64_t kSilentSeconds = 2;
  const Instant now = env_.clock.now();
  bool absent = expected_replicas_ > 0 && now < expected_until_;
  const std::vector<ReplicaRow> rows = env_.links.replicas();
  for (const auto& [address, heard_at] : successors_) {
    bool has_it = false, responds = false;
    for (const ReplicaRow& row : rows) {
      if (row.state != "online" || address != Endpoint{row.ip, row.port}) continue;
      has_it |= row.offset >= offset;
      responds |= row.lag_s < kSilentSeconds;
    }
    if (!has_it && responds) return Durability::pending;
    absent |= !has_it && now - heard_at < sites::Rounds::kAbsentReplicaTimeout;
  }
  return absent ? Durability::replica_absent : Durability::reached;
}

}  // namespace holdfast::node
