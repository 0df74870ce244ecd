#include "node/io/persistence/seal_keeper.h"

#include <algorithm>
#include <thread>
#include <utility>

#include "common/log/log.h"
#include "node/io/persistence/state_adoption.h"
#include "node/persistence/fingerprint.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kSealSection = "seal";
constexpr std::string_view kNoBase = "none";  // the fingerprint of an AOF that consists of incremental files
constexpr int kSealPatienceMs = 2000;         // a state file that cannot be written must not prevent saves

// Returns the texts of the files in a directory that are named like this, such as the state files of all its nodes.
std::vector<std::string> files_named(FileSystem& fs, const std::string& directory, std::string_view prefix,
                                     std::string_view suffix) {
  std::vector<std::string> texts;
  for (const std::string& name : fs.list(directory).value_or(std::vector<std::string>())) {
    if (!name.starts_with(prefix) || !name.ends_with(suffix)) continue;
    texts.push_back(read_whole_file(fs, join_path(directory, name)).value_or(""));
  }
  return texts;
}

// Returns whether the state file of any node in this directory has sealed this fingerprint or stamp.
bool is_sealed_in(FileSystem& fs, const std::string& directory, const std::string& mark) {
  return !mark.empty() &&
         std::ranges::any_of(files_named(fs, directory, "node-", ".state"),
                             [&](const std::string& text) { return text.contains(' ' + mark + '\n'); });
}

// Version 0.3 writes these files and no seal. So if one exists, a seal is from before a downgrade.
bool has_old_voter_file(FileSystem& fs, const std::string& directory) {
  return !files_named(fs, directory, "strict-", ".copy").empty();
}

}  // namespace

void SealKeeper::attach(MemberFile& state) {
  state_ = &state;
  configured_rdb_ = rdb_path();
  configured_dir_ = options_.dir;
  const auto found = has_old_voter_file(files_, options_.dir) ? std::nullopt : parse_seal(state.section(kSealSection));
  had_seal_ = found.has_value();
  seal_ = found.value_or(Seal());
}

void SealKeeper::store() { state_->put_section(kSealSection, text_of(seal_)); }

// --- Startup ---

void SealKeeper::loaded_nothing() { judge({}, std::nullopt); }

void SealKeeper::loaded_rdb(const std::optional<ReplicationPosition>& position) {
  judge({.kind = LoadedFiles::Kind::rdb,
         .fingerprint = fingerprint_of(files_, rdb_path()),
         .stamp = stamp_of(files_, rdb_path()),
         .instead_of_aof = options_.appendonly && !has_renamed_aof(state_->section(kDataFilesSection), options_)},
        position);
}

void SealKeeper::loaded_aof(const AppendOnlyFile& aof, const AofLoad& load) {
  judge({.kind = LoadedFiles::Kind::aof,
         .fingerprint = base_of(aof),
         .increments = increments_of(aof, seal_.aof_end),
         .torn = load.truncated_bytes > 0,
         .repair = read_repair_mark(files_, aof.files().back())},
        load.replication);
}

void SealKeeper::judge(LoadedFiles loaded, const std::optional<ReplicationPosition>& position) {
  if (std::exchange(judged_, true)) return;  // DEBUG LOADAOF
  const std::optional<MemberState>& before = state_->found();
  if (before && before->end != MemberState::End::running && position && !before->history.empty()) {
    loaded.has_all_writes = position->id == before->history.branch() && position->offset >= before->history.written;
  }
  const bool sealed_here = state_->section(kSealSection).contains(loaded.fingerprint);  // as another kind of file
  loaded.of_neighbor = !sealed_here && (is_sealed_in(files_, options_.dir, loaded.fingerprint) ||
                                        is_sealed_in(files_, options_.dir, loaded.stamp));
  const bool remembered = before || has_old_voter_file(files_, options_.dir);
  origin_ = origin_of(loaded, had_seal_ ? std::optional(seal_) : std::nullopt, remembered);
  loaded_ = std::move(loaded);
  if (replaced_sealed_files()) {
    log::warning("The data files are not those that this node left, so it treats them as a restored backup");
  } else if (origin_ == DataOrigin::damaged) {
    log::warning("The data files that this node left are missing, shortened or overwritten, so writes may be missing");
  }
}

void SealKeeper::load_failed() {
  if (!had_seal_ || seal_.refused) return;
  seal_.refused = true;
  store();
  (void)state_->sync();
}

std::optional<ReplicationPosition> SealKeeper::adopted_position() const {
  const auto position = origin_ == DataOrigin::own ? seal_.position_of(loaded_.fingerprint) : std::nullopt;
  if (!position) return std::nullopt;
  return ReplicationPosition{position->id, position->offset};
}

void SealKeeper::adopt(const AppendOnlyFile& aof, const std::optional<HistoryPosition>& branch) {
  adopted_ = true;
  state_->put_section(kDataFilesSection, data_files_of(options_));
  if (branch && loaded_.kind == LoadedFiles::Kind::rdb) {
    // No stream continues from the byte before the branch's first offset. That is needed, because the next load may
    // keep expired keys that this one has dropped.
    seal_.set_position(loaded_.fingerprint, {branch->id, branch->offset - 1});
  } else if (!adopted_position()) {
    seal_.rdb_position.clear();
  }
  // An RDB file beside a loaded AOF keeps its earlier seal: it may be a backup that the operator has yet to load.
  if (loaded_.kind != LoadedFiles::Kind::aof || !had_seal_) {
    seal_.rdb = fingerprint_of(files_, rdb_path());
  }
  settle_rdb();
  seal_.rdb_saving.clear();
  seal_.rdb_received.clear();
  seal_.rdb_configured.clear();
  if (aof.state() == AppendOnlyFile::State::on) {
    seal_.aof = base_of(aof);
    seal_.aof_next.clear();
  } else if (loaded_.kind == LoadedFiles::Kind::none && !files_.exists(aof.folder_path())) {
    seal_.aof.clear();
  }
  seal_.aof_end.clear();
  seal_.refused = false;
  store();
  if ((origin_ != DataOrigin::own || branch) && state_->exists()) (void)state_->sync();
  if (loaded_.repair != AofRepair::none) (void)remove_repair_mark(files_, aof.files().back());
}

// --- The RDB file ---

// The state file is written in the background, so that a slow disk does not stall the executor. The thread that writes
// the snapshot waits for it instead, which it rarely has to.
std::function<void()> SealKeeper::announce_save(const RdbHeader& header) {
  seal_.rdb_saving = stamp_of(header.created, header.used_memory);
  store();
  if (!state_->exists() || !state_->in_place()) return [] {};
  return [&files = files_, directory = options_.dir, stamp = seal_.rdb_saving] {
    for (int waited = 0; waited < kSealPatienceMs && !is_sealed_in(files, directory, stamp); ++waited) {
      std::this_thread::sleep_for(Millis(1));
    }
  };
}

void SealKeeper::save_ended(bool replaced) {
  settle_rdb();
  seal_.rdb_saving.clear();
  if (replaced) seal_.rdb_received.clear();  // the save has made the payload obsolete
  store();
}

void SealKeeper::announce_payload(const std::string& path) {
  settle_rdb();
  seal_.rdb_received = fingerprint_of(files_, path);
  store();
}

void SealKeeper::settle_rdb() {
  const std::string fingerprint = fingerprint_of(files_, rdb_path());
  if (!seal_.knows_rdb(fingerprint, stamp_of(files_, rdb_path()))) return;
  if (rdb_path() == configured_rdb_) {
    seal_.rdb_configured.clear();
  } else if (seal_.rdb_configured.empty()) {
    seal_.rdb_configured = seal_.rdb;
  }
  seal_.rdb = fingerprint;
  if (fingerprint == seal_.rdb_received) seal_.rdb_received.clear();
}

// --- The AOF ---

std::string SealKeeper::base_of(const AppendOnlyFile& aof) const {
  return aof.manifest().base() ? fingerprint_of(files_, aof.files().front()) : std::string(kNoBase);
}

std::vector<std::string> SealKeeper::increments_of(const AppendOnlyFile& aof,
                                                   const std::vector<std::string>& limits) const {
  std::vector<std::string> fingerprints;
  for (const AofFile& file : aof.manifest().incrementals()) {
    const size_t index = fingerprints.size();
    fingerprints.push_back(fingerprint_of(files_, join_path(aof.folder_path(), file.name),
                                          index < limits.size() ? size_in(limits[index]) : UINT64_MAX));
  }
  return fingerprints;
}

// This waits for the disk, as replacing the manifest does anyway.
void SealKeeper::announce_base(const std::string& path) {
  // Until adopt(), a base of planted or damaged data must not pass for the node's own.
  if (!adopted_ && !(judged_ && had_seal_ && origin_ == DataOrigin::own)) return;
  if (directory_of(path) != configured_aof()) return;  // the state file stays in the old `dir`, beside the old AOF
  const std::string fingerprint = fingerprint_of(files_, path);
  if (fingerprint == seal_.aof || fingerprint == seal_.aof_next) return;
  seal_.aof_next = fingerprint;
  seal_.aof_end.clear();
  next_base_ = path;
  store();
  if (state_->exists()) (void)state_->sync();
}

void SealKeeper::closed(const AppendOnlyFile& aof) {
  settle(aof);
  if (aof.folder_path() == configured_aof()) seal_.aof_end = increments_of(aof, {});
  store();
}

void SealKeeper::settle(const AppendOnlyFile& aof) {
  // CONFIG SET may have changed which files the node uses.
  if (adopted_ && state_->in_place()) state_->put_section(kDataFilesSection, data_files_of(options_));
  if (!adopted_ || (seal_.rdb_received.empty() && seal_.aof_next.empty())) return;
  if (!seal_.rdb_received.empty()) settle_rdb();
  if (!seal_.aof_next.empty() && aof.manifest().base() && aof.files().front() == next_base_) {
    seal_.aof = std::exchange(seal_.aof_next, {});
  }
  store();
}

}  // namespace holdfast::node
