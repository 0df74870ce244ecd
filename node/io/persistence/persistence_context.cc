#include "node/io/persistence/persistence_context.h"

#include <filesystem>

#include "common/memory/usage.h"
#include "node/engine/link_control.h"
#include "node/formats/primitives/rdb_format.h"

namespace holdfast::node {

std::optional<ReplicationPosition> PersistenceContext::current_position() const {
  if (node == nullptr) return std::nullopt;
  const auto saved = node->replication().saved_position();
  if (!saved) return std::nullopt;
  return ReplicationPosition{.id = saved->id,
                             .offset = saved->offset,
                             .stream_db = saved->stream_db,
                             .receipts = keeps_receipts(),
                             .dialect = saved->dialect};
}

bool PersistenceContext::keeps_receipts() const { return node->links() != nullptr && node->links()->in_use(); }

RdbHeader PersistenceContext::snapshot_header(std::optional<ReplicationPosition> position, SaveKind kind) const {
  RdbHeader header;
  header.created = clock.wall_now();
  header.used_memory = memory::used_bytes();
  header.replication = position;
  header.parts = save_parts(*node, kind);
  header.dialect = options.engine.rdb_dialect;
  // As in Redis, each key carries its idle time or its access frequency if the eviction policy uses that.
  const EvictionPolicy policy = options.engine.eviction_policy;
  const uint8_t opcode = by_recency(policy) ? rdb::kIdle : by_frequency(policy) ? rdb::kFreq : 0;
  header.uses = {opcode, options.engine.access.decay_minutes};
  return header;
}

void PersistenceContext::keep_link(const std::string& file, const KeptData::Piece& piece) {
  std::error_code error;
  const std::string path = files.real_path(file).value_or(file);
  if (std::filesystem::hard_link_count(path, error) != 1 || error) return;
  const auto name = kept_data.prepare(piece, 0);
  if (!name || name->empty()) return;
  std::filesystem::create_hard_link(path, *name, error);
  if (!error) kept_data.added(*name, piece);
}

}  // namespace holdfast::node
