#include "node/replication/voter_connections.h"

#include <utility>

namespace holdfast::node {

std::vector<uint64_t> VoterConnections::accept(uint64_t connection, const RunId& voter, uint64_t promised,
                                               const ReplicationLog& stream) {
  greetings_[connection] = {voter, promised};
  // A replica counts no voters and does not refuse twins, which would keep replacing each other.
  if (stream.is_replica()) return {};
  std::vector<uint64_t> replaced;
  for (auto& [id, other] : greetings_) {
    if (id != connection && other.voter == voter && !std::exchange(other.replaced, true)) replaced.push_back(id);
  }
  return replaced;
}

std::optional<std::string> VoterConnections::psync_refusal(uint64_t connection, uint64_t promised) const {
  const auto found = greetings_.find(connection);
  if (found == greetings_.end()) return std::nullopt;
  if (found->second.replaced) return "NOMASTERLINK Another connection has used this voter ID since the handshake";
  // The reply to the greeting described the marker of an epoch that has ended.
  if (found->second.promised != promised) return "NOMASTERLINK A failover has begun since the handshake";
  return std::nullopt;
}

}  // namespace holdfast::node
