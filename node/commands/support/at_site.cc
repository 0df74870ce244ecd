#include "node/commands/support/at_site.h"

#include "node/formats/rdb/dump_payload.h"

namespace holdfast::node {

Result<> check_edit_at_site(uint64_t bytes) {
  constexpr uint64_t kMaxEditedBytes = uint64_t{1} << 20;
  if (bytes <= kMaxEditedBytes) return {};
  return fail("{}", unsupported_at_site("Editing a value larger than 1 MB", "each edit resends the whole value"));
}

void propagate_stored(Call& call, std::string_view key) {
  if (!call.node.effects().wanted()) return;
  const Entry* entry = call.keys.peek(call.db(), key);
  if (entry == nullptr) return call.rewrite({"DEL", key});
  const auto& config = call.node.config();
  call.rewrite(
      {"RESTORE", key, "0", dump_payload(entry->value(), config.rdb_compression, config.rdb_dialect), "REPLACE"});
}

}  // namespace holdfast::node
