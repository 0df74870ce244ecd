#include "sentinel/core/rules/keeper_id.h"

#include <algorithm>
#include <array>

namespace holdfast::sentinel {

namespace {

using KeeperPrefix = std::array<char, 16>;

// FNV-1a, because operators choose IDs that differ in one digit. Stored records depend on this function.
KeeperPrefix keeper_prefix(const RunId& sentinel) {
  uint64_t hash = 0xcbf29ce484222325ULL;
  for (const char digit : sentinel.view()) hash = (hash ^ static_cast<unsigned char>(digit)) * 0x100000001b3ULL;
  KeeperPrefix prefix{};
  for (size_t i = prefix.size(); i-- > 0; hash >>= 4) prefix[i] = "0123456789abcdef"[hash & 15];
  return prefix;
}

}  // namespace

RunId new_keeper_id(const RunId& sentinel, RandomSource& random) {
  std::string digits = RunId::random(random).str();
  std::ranges::copy(keeper_prefix(sentinel), digits.begin());
  return *RunId::parse(digits);
}

bool is_keeper_id_of(const RunId& keeper, const RunId& sentinel) {
  if (keeper == sentinel) return true;
  const KeeperPrefix prefix = keeper_prefix(sentinel);
  return keeper.view().starts_with(std::string_view(prefix.data(), prefix.size()));
}

std::optional<RunId> keeper_id_in(const GroupRecord& record, const RunId& sentinel) {
  const auto found =
      std::ranges::find_if(record.keepers, [&](const RunId& id) { return is_keeper_id_of(id, sentinel); });
  return found == record.keepers.end() ? std::nullopt : std::optional(*found);
}

bool names_former_self(const GroupRecord& record, const RunId& sentinel, const RunId& present) {
  return std::ranges::any_of(record.keepers,
                             [&](const RunId& id) { return id != present && is_keeper_id_of(id, sentinel); });
}

}  // namespace holdfast::sentinel
