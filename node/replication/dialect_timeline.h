// The dialect of each part of the replication stream. It changes when another kind of server becomes the primary, so a
// lagging replica can receive the commands of several writers over one connection. Pure.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "node/keyspace/command_dialect.h"

namespace holdfast::node {

class DialectTimeline {
 public:
  // Returns the dialect of the command that begins at this offset.
  CommandDialect at(int64_t offset) const;
  // These two replace everything from `offset` on.
  void set_from(int64_t offset, CommandDialect dialect);
  void copy_from(int64_t offset, const DialectTimeline& other);

  // Returns the part from `offset` on, such as "100:valkey,250:common".
  std::string text_from(int64_t offset) const;
  static std::optional<DialectTimeline> parse(std::string_view text);

 private:
  std::map<int64_t, CommandDialect> changes_;  // The dialect before the first change is `common`.
};

// What a replica's handshake has learned about the dialect of its source.
struct SourceDialect {
  std::optional<DialectTimeline> reported;  // Holdfast reports it in its reply to PSYNC.
  std::optional<CommandDialect> inferred;   // Redis and Valkey are recognized by the REPLCONF options that they accept.

  // These two update a replica's timeline for the stream that begins at `offset`.
  void after_full_sync(DialectTimeline& timeline, int64_t offset, CommandDialect of_payload) const;
  void after_partial_sync(DialectTimeline& timeline, int64_t offset, bool new_id) const;
};

}  // namespace holdfast::node
