// What the archiver learns about a node from its INFO replication. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/run_id.h"
#include "common/quorum/history.h"

namespace holdfast::node {

struct SourceReport {
  bool primary = false;
  bool link_up = false;          // of a replica
  bool knows_observers = false;  // It does not count the archiver as a copy of its data.
  bool has_replicas = false;     // apart from archivers
  std::optional<RunId> group{};
  History history{};                       // never empty
  std::optional<int64_t> backlog_after{};  // Its backlog has the stream after this offset.

  // Returns the last offset that the node's stream shares, or will share, with one that ends at `own`. Returns nothing if
  // the node's backlog cannot continue from there.
  std::optional<int64_t> continues_from(const HistoryPosition& own) const;
};

std::optional<SourceReport> parse_source_report(std::string_view info);

}  // namespace holdfast::node
