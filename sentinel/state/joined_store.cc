#include "sentinel/state/joined_store.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/crc.hpp>
#include <utility>
#include <vector>

#include "sentinel/state/learned_state.h"

namespace holdfast::sentinel {

namespace {

class PromiseFile final : public JournaledStore {
 public:
  using JournaledStore::JournaledStore;

 private:
  Result<std::string> text_with(const PersistentState& state) override { return text_of_learned(state); }
};

// Several sentinels can share a directory, and even a port, but not a config file.
std::string promise_file_name(const std::string& config_path) {
  boost::crc_32_type sum;
  sum.process_bytes(config_path.data(), config_path.size());
  return fmt::format("sentinel-{:08x}.promises", sum.checksum());
}

// An operator gives a sentinel another ID by changing its `sentinel myid` line, or by deleting only that line.
bool has_another_id(const PersistentState& configured, const RunId& saved) {
  return configured.run_id.is_zero() ? configured.current_epoch != Epoch{} : configured.run_id != saved;
}

}  // namespace

JoinedStore::JoinedStore(FileSystem& fs, std::unique_ptr<JournaledStore> config, Options options)
    : fs_(fs),
      config_(std::move(config)),
      options_(std::move(options)),
      promise_path_(join_path(options_.directory, promise_file_name(config_->path()))),
      pointer_path_(config_->path() + ".promises-path") {}

PersistentState JoinedStore::open(PersistentState configured) {
  if (fs_.exists(pointer_path_)) pointer_ = read_whole_file(fs_, pointer_path_).value_or("");
  if (fs_.exists(promise_path_)) {
    if (auto restored = with_promises(configured)) {
      const bool files_agree = *restored == configured && learned_part(configured) == promises_->saved();
      if (files_agree && pointer_) return configured;
      configured = std::move(*restored);
    } else {
      options_.warn(
          fmt::format("The promise file {} is ignored, because {}. This sentinel starts from its config file.",
                      promise_path_, restored.error().text));
    }
  }
  unsaved_ = configured;
  return configured;
}

Result<PersistentState> JoinedStore::with_promises(const PersistentState& configured) {
  if (pointer_ && (*pointer_ != promise_path_ || !config_->found_signature()))
    return fail("the sentinel has since run without it");
  const auto text = read_whole_file(fs_, promise_path_);
  if (!text) return fail("it cannot be read: {}", text.error().text);
  auto saved = parse_learned(*text);
  if (!saved) return fail("it is damaged: {}", saved.error().text);
  auto file = std::make_unique<PromiseFile>(fs_, promise_path_);
  saved = file->recover(std::move(*saved));
  if (!saved) return saved;
  if (has_another_id(configured, saved->run_id)) return fail("'sentinel myid' has been changed or deleted");
  if (std::ranges::count(saved->primaries, options_.group, &PersistentPrimary::name) == 0)
    return fail("group-name has changed");

  // The config file alone describes any classic groups, but their votes belong to the ID.
  PersistentState learned = *saved;
  learned.primaries.clear();
  for (const PersistentPrimary& group : configured.primaries) {
    const auto found = std::ranges::find(saved->primaries, group.name, &PersistentPrimary::name);
    const bool is_saved = found != saved->primaries.end();
    PersistentPrimary& added =
        learned.primaries.emplace_back(is_saved && group.name == options_.group ? *found : group);
    if (is_saved) added.leader_epoch = found->leader_epoch;
  }
  std::vector<std::string> advice;  // It applies only to state-dir.
  auto state = with_learned(configured, learned, advice);
  if (!state) return state;
  if (configured.run_id.is_zero()) {
    options_.warn(fmt::format("The config file has been replaced. This sentinel continues with the ID and votes in {}.",
                              promise_path_));
  }
  promises_ = std::move(file);
  return state;
}

Result<> JoinedStore::save(const PersistentState& state) {
  if (!promises_) {
    // The config file's new journal would make an outdated promise file count again.
    if (auto discarded = discard(); !discarded) return discarded;
    promises_ = std::make_unique<PromiseFile>(fs_, promise_path_);
  }
  Result<> in_config, in_promises;
  options_.run_both([&] { in_config = config_->save(state); },
                    [&] { in_promises = promises_->save(learned_part(state)); });
  if (in_promises) {
    (void)point_to(promise_path_);  // If this fails, the next save tries again.
    warned_ = false;
  } else {
    // A sentinel whose `dir` is unusable must still vote.
    if (auto discarded = discard(); !discarded) return discarded;
    if (!std::exchange(warned_, true)) {
      options_.warn(fmt::format(
          "Cannot write the promise file {}: {}. If the config file is replaced, this sentinel loses its votes. Set dir "
          "to a directory that it can write to.",
          promise_path_, in_promises.error().text));
    }
  }
  if (in_config) unsaved_.reset();
  return in_config;
}

Result<> JoinedStore::settle() {
  if (unsaved_) {
    if (auto saved = save(PersistentState(*unsaved_)); !saved) return saved;
  }
  if (!promises_) return config_->settle();
  Result<> settled;
  // If the promise file cannot be rewritten, its journal still has every promise.
  options_.run_both([&] { settled = config_->settle(); }, [&] { (void)promises_->settle(); });
  return settled;
}

void JoinedStore::close() {
  config_->close();
  if (promises_) promises_->close();
}

Result<> JoinedStore::discard() {
  promises_.reset();
  const bool existed = fs_.exists(promise_path_);
  const bool removed = existed && fs_.remove(promise_path_) && fs_.sync_directory(options_.directory);
  if (removed) (void)fs_.remove(JournaledStore::journal_path(promise_path_));
  // A file that seems to be missing may be on a disk that returns, or in the `dir` of an earlier start.
  if (!existed && !pointer_) return {};
  const Result<> withdrawn = point_to("");
  return removed || !existed ? Result<>() : withdrawn;
}

Result<> JoinedStore::point_to(const std::string& path) {
  if (pointer_ == path) return {};
  auto written = atomic_replace(fs_, pointer_path_, path);
  if (written) pointer_ = path;
  return written;
}

}  // namespace holdfast::sentinel
