#include "node/persistence/seal.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "node/persistence/fingerprint.h"

namespace holdfast::node {

namespace {

constexpr std::array<std::pair<std::string_view, std::string Seal::*>, 7> kSealedFiles{{
    {"rdb", &Seal::rdb},
    {"rdb-saving", &Seal::rdb_saving},
    {"rdb-received", &Seal::rdb_received},
    {"rdb-configured", &Seal::rdb_configured},
    {"rdb-position", &Seal::rdb_position},
    {"aof", &Seal::aof},
    {"aof-next", &Seal::aof_next},
}};

// Judges an AOF that has the sealed base. After a crash, its end is unknown to the seal.
DataOrigin origin_of_increments(const LoadedFiles& files, const Seal& seal) {
  if (files.repair == AofRepair::rolled_back) return DataOrigin::planted;
  if (files.repair == AofRepair::fixed) return DataOrigin::damaged;
  const auto [sealed, found] = std::ranges::mismatch(seal.aof_end, files.increments);
  if (sealed == seal.aof_end.end()) return DataOrigin::own;
  // An accident tears a file or empties it. Only a person leaves one that is different and still intact.
  const bool emptied = found != files.increments.end() && size_in(*found) == 0;
  return files.torn || emptied || seal.refused ? DataOrigin::damaged : DataOrigin::planted;
}

}  // namespace

bool Seal::knows_rdb(std::string_view fingerprint, std::string_view stamp) const {
  if (fingerprint.empty()) return false;
  return fingerprint == rdb || fingerprint == rdb_received || fingerprint == rdb_configured ||
         (!stamp.empty() && stamp == rdb_saving);
}

void Seal::set_position(std::string_view fingerprint, const HistoryPosition& position) {
  rdb_position = fmt::format("{} {} {}", fingerprint, position.id.view(), position.offset);
}

std::optional<HistoryPosition> Seal::position_of(std::string_view fingerprint) const {
  const auto words = split(rdb_position, ' ');
  if (words.size() != 3 || words[0] != fingerprint) return std::nullopt;
  const auto id = RunId::parse(words[1]);
  const auto offset = parse_int64(words[2]);
  if (!id || !offset || *offset < 0) return std::nullopt;
  return HistoryPosition{*id, *offset};
}

std::string text_of(const Seal& seal) {
  std::string text = "version 1\n";
  for (const auto& [name, member] : kSealedFiles) {
    if (!(seal.*member).empty()) text += fmt::format("{} {}\n", name, seal.*member);
  }
  for (const std::string& increment : seal.aof_end) text += fmt::format("aof-end {}\n", increment);
  if (seal.refused) text += "refused\n";
  return text;
}

std::optional<Seal> parse_seal(std::string_view text) {
  if (text.empty()) return std::nullopt;
  Seal seal;
  for (const std::string_view line : split(text, '\n')) {
    const size_t space = std::min(line.find(' '), line.size());
    const std::string_view key = line.substr(0, space), value = trim(line.substr(space));
    for (const auto& [name, member] : kSealedFiles) {
      if (key == name) seal.*member = value;
    }
    if (key == "aof-end") seal.aof_end.emplace_back(value);
    seal.refused |= key == "refused";
  }
  return seal;
}

DataOrigin origin_of(const LoadedFiles& files, const std::optional<Seal>& seal, bool remembered) {
  using Kind = LoadedFiles::Kind;
  if (files.kind == Kind::none) {
    return seal && !(seal->rdb.empty() && seal->aof.empty()) ? DataOrigin::damaged : DataOrigin::own;
  }
  if (seal && files.kind == Kind::rdb && seal->knows_rdb(files.fingerprint, files.stamp)) {
    // An operator returns to the last RDB file by removing the AOF after a clean shutdown.
    const bool chosen = files.instead_of_aof && !seal->aof_end.empty() && !files.has_all_writes;
    return chosen ? DataOrigin::planted : DataOrigin::own;
  }
  const bool sealed_base =
      seal && (files.fingerprint == seal->aof || (!seal->aof_next.empty() && files.fingerprint == seal->aof_next));
  if (files.kind == Kind::aof && sealed_base) return origin_of_increments(files, *seal);
  // The remaining files are unknown to the seal. An older version writes none, and a neighbor's file is no restore.
  if (files.has_all_writes || (remembered && !seal)) {
    return files.repair == AofRepair::none ? DataOrigin::own : DataOrigin::damaged;
  }
  return files.of_neighbor ? DataOrigin::damaged : DataOrigin::planted;
}

}  // namespace holdfast::node
