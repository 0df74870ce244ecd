// Decides which of a voter's connections may replicate. Pure.
//
// A primary can see a voter's new connection before the end of its previous one. If both went online, the end of either
// would detach the voter although it still replicates. So only the connection with the latest greeting is served. A
// refusal applies to one connection, and the replica recovers from it by connecting again.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/run_id.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class VoterConnections {
 public:
  // Records a greeting that this node has accepted while `promised` was its epoch. Returns the connections that it
  // replaces, of which the caller must close those that have completed PSYNC.
  std::vector<uint64_t> accept(uint64_t connection, const RunId& voter, uint64_t promised,
                               const ReplicationLog& stream);
  // Returns an error if the connection's greeting is no longer valid.
  std::optional<std::string> psync_refusal(uint64_t connection, uint64_t promised) const;
  void closed(uint64_t connection) { greetings_.erase(connection); }

 private:
  struct Greeting {
    RunId voter;
    uint64_t promised = 0;
    bool replaced = false;
  };

  std::map<uint64_t, Greeting> greetings_;
};

}  // namespace holdfast::node
