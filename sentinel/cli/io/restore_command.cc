// `holdfast backup restore`
#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <functional>

#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "common/page/words.h"
#include "sentinel/cli/backup_text.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/interruption.h"
#include "sentinel/cli/io/key_copier.h"
#include "sentinel/cli/io/opened_archive.h"
#include "sentinel/cli/io/restore_files.h"
#include "sentinel/cli/restore_moment.h"
#include "sentinel/cli/restore_time.h"
#include "sentinel/cli/terminal_text.h"
#include "sentinel/cli/ttl_renewal.h"

namespace holdfast::sentinel::cli {

namespace {

constexpr int kMostRestorePasses = 5;

// Lists the archive again while the archiver may be about to store the moment.
Result<> await_moment(OpenedArchive& opened, const archive::Moment& moment, archive::Second started) {
  for (bool announced = false;; announced = true) {
    if (!awaits_archiver(listing_of(opened.catalog), moment, started, current_second())) return {};
    if (!announced) {
      complain(moment.before_flush ? "Waiting a few seconds, in case the archiver is about to store a later flush."
                                   : "Waiting a few seconds for the archiver to store that time.");
    }
    Result<> listed = pause_for(Millis(500));
    if (listed) listed = opened.list_again();
    if (!listed) return listed;
  }
}

Result<> check_none_refused(const RestoreTally& keys) {
  if (keys.count(KeyFate::refused) == 0) return {};
  return fail(
      "The restore is complete except for the refused keys. A large value needs a higher proto-max-bulk-len, and other values need a target that supports their type. After OOM, raise the memory limit, because a key needs room twice while it is restored, or replace all data with --output and DATASET RESTORE. After MOVED, run the command again with --into and that shard's primary.");
}

class Restore {
 public:
  Restore(const Request& request, OpenedArchive& opened, const ChosenMoment& chosen, const TemporaryDirectory& work)
      : request_(request),
        opened_(opened),
        moment_(chosen.moment),
        notes_(chosen.notes),
        work_(work),
        node_(work.path()) {}

  Result<> to_aof();
  Result<> to_rdb();
  Result<> to_server();

 private:
  Result<> retrieve_into(const std::string& directory, const TemporaryDirectory& disk);
  Result<> renew_ttls(const std::string& directory) const;
  Result<> load();
  Result<> drop_other_keys();
  Result<> copy(RestoreTarget& target, const CopySettings& settings, uint64_t expected);
  Result<> repair_after_failovers(RestoreTarget& target, const CopySettings& settings, uint64_t expected,
                                  std::string history);
  void describe_moment() const;
  bool mention_expired_keys();

  const Request& request_;
  OpenedArchive& opened_;
  const archive::Moment& moment_;
  const std::string& notes_;
  const TemporaryDirectory& work_;
  ProgressLine progress_;
  TemporaryNode node_;
  archive::Retrieved retrieved_;
  uint64_t aof_bytes_ = 0;
};

Result<> Restore::retrieve_into(const std::string& directory, const TemporaryDirectory& disk) {
  const auto scratch = TemporaryDirectory::create_in(disk.path());
  if (!scratch) return std::unexpected(scratch.error());
  auto retrieved = archive::retrieve(*opened_.store, opened_.catalog, moment_, directory, scratch->path(),
                                     reading_progress(progress_));
  progress_.clear();
  if (!retrieved) return std::unexpected(retrieved.error());
  retrieved_ = *std::move(retrieved);
  describe_moment();
  return {};
}

void Restore::describe_moment() const {
  const archive::Second now = current_second();
  if (!retrieved_.damaged.empty()) {
    complain(fmt::format("Other files have made up for these:\n{}'holdfast backup verify' checks the whole archive.",
                         damage_text(retrieved_.damaged)));
  }
  say("Archive:  {}", opened_.title());
  const std::string time = time_and_age(retrieved_.time, now);
  if (!moment_.before_flush) {
    say("Time:     {}", time);
  } else if (const std::set<int>& flushed = retrieved_.flushed_databases; !flushed.empty()) {
    say("Time:     just before the FLUSHDB of database{} {} at {}", flushed.size() == 1 ? "" : "s",
        fmt::join(flushed, ", "), time);
  } else {
    say("Time:     just before the FLUSHALL at {}", time);
  }
  if (retrieved_.as_of < retrieved_.time) {
    say("          The archiver was disconnected then, so the data is as of {}.", archive::time_text(retrieved_.as_of));
  }
  write_output(notes_);
}

Result<> Restore::renew_ttls(const std::string& directory) const {
  const auto file = PosixFileSystem().open(join_path(directory, archive::kIncrementalFile), FileSystem::Mode::append);
  if (!file) return std::unexpected(file.error());
  return (*file)->append(ttl_renewal_command(retrieved_.time, scan_pattern(request_.keys)));
}

Result<> Restore::load() {
  const auto directory = work_.subdirectory(TemporaryNode::kAofDirectory);
  if (!directory) return std::unexpected(directory.error());
  Result<> loaded = retrieve_into(*directory, work_);
  if (loaded && request_.renew_ttl) loaded = renew_ttls(*directory);
  if (loaded) loaded = node_.load(progress_);
  if (!loaded) return failure_in(work_, loaded.error());
  std::error_code ignored;
  for (const auto& file : std::filesystem::directory_iterator(*directory, ignored))
    aof_bytes_ += file.file_size(ignored);
  std::filesystem::remove_all(*directory, ignored);
  const auto info = node_.ask({"INFO", "stats"});
  if (!info) return std::unexpected(info.error());
  if (const auto failed = parse_uint64(info_value(info->text, "unexpected_error_replies")).value_or(0); failed > 0) {
    progress_.note(
        fmt::format("Warning: {} failed in Holdfast, so some keys may differ from the original:{}\n"
                    "--output-aof DIR writes an AOF for the kind of server that wrote the archive.",
                    page::count_words(failed, "archived command"), node_.last_log_lines()));
  }
  return {};
}

// Returns whether there are any. The node notices them when it scans the keys.
bool Restore::mention_expired_keys() {
  const auto info = node_.ask({"INFO", "stats"});
  const uint64_t expired = info ? parse_uint64(info_value(info->text, "expired_keys")).value_or(0) : 0;
  if (expired == 0 || request_.renew_ttl) return false;
  say("Keys that have expired since then are left out. The whole dataset has at least {}.\n"
      "To restore them with the time to live that they had, add --renew-ttl.",
      expired);
  return true;
}

Result<> Restore::to_aof() {
  const auto prepared = prepare_aof_output(request_.output_aof);
  if (!prepared) return std::unexpected(prepared.error());
  if (auto retrieved = retrieve_into(prepared->path(), *prepared); !retrieved) {
    if (!prepared->explains(retrieved.error())) return retrieved;
    return fail("Cannot write {}, because its disk is full.", printable(request_.output_aof));
  }
  if (auto published = publish_aof_output(*prepared, request_.output_aof); !published) return published;
  say("Wrote the AOF to {}. A server loads it as its appendonlydir, with 'appendonly yes'.",
      printable(request_.output_aof));
  return {};
}

// The scan also removes the expired keys, which SAVE would write.
Result<> Restore::drop_other_keys() {
  const auto databases = node_.databases();
  if (!databases) return std::unexpected(databases.error());
  const auto drop = [&](bool whole_database, const Replies& keys) -> Result<> {
    CommandBatch commands;
    for (const resp::Reply& key : keys) {
      if (whole_database || !is_selected(request_.keys, key.text)) commands.add({"UNLINK", key.text});
    }
    const auto replies = node_.exchange(commands);
    if (!replies) return std::unexpected(replies.error());
    const auto refused = std::ranges::find_if(*replies, &resp::Reply::is_error);
    if (refused == replies->end()) return {};
    return fail("The temporary node cannot remove the other keys: {}", printable(refused->text));
  };
  for (const int database : *databases) {
    const bool unwanted = !request_.databases.empty() && !request_.databases.contains(database);
    if (auto scanned = node_.scan(database, {}, std::bind_front(drop, unwanted)); !scanned) return scanned;
  }
  return request_.keys.empty() && request_.databases.empty() ? Result<>() : node_.run({"FUNCTION", "FLUSH"});
}

Result<> Restore::to_rdb() {
  const auto prepared = prepare_rdb_output(request_.output);
  if (!prepared) return std::unexpected(prepared.error());
  Result<> outcome = load();
  if (outcome) outcome = drop_other_keys();
  if (!outcome) return outcome;
  progress_.show("Saving the RDB file");
  const auto info = node_.ask({"INFO"});
  if (!info) return std::unexpected(info.error());
  // The file is rarely larger than the dataset in memory, or than the AOF.
  const uint64_t in_memory = parse_uint64(info_value(info->text, "used_memory")).value_or(0);
  outcome = archive::require_room(work_.path(), std::min(in_memory, aof_bytes_));
  if (outcome) outcome = node_.run({"SAVE"});
  if (!outcome) return failure_in(work_, outcome.error());
  outcome = publish_rdb_output(join_path(work_.path(), TemporaryNode::kRdbFile), *prepared, request_.output);
  progress_.clear();
  if (!outcome) return outcome;
  mention_expired_keys();
  say("Wrote {} to {}.", page::count_words(keys_in(info->text), "key"), printable(request_.output));
  return {};
}

Result<> Restore::to_server() {
  auto target = RestoreTarget::open(request_, opened_.place.group, progress_);
  if (!target) return std::unexpected(target.error());
  if (auto loaded = load(); !loaded) return loaded;
  if (target->is_valkey()) {
    if (auto set = node_.run({"CONFIG", "SET", "rdb-dialect", "valkey"}); !set) return set;
  }
  const OnConflict otherwise = request_.suffix.empty() ? OnConflict::keep : OnConflict::suffix;
  CopySettings settings{request_.databases.empty() ? retrieved_.flushed_databases : request_.databases, request_.keys,
                        request_.replace ? OnConflict::replace : otherwise, request_.suffix};
  KeyCopier preview(node_, *target, settings);
  Result<> outcome = target->reconnect();  // It may have closed the idle connection.
  if (outcome) outcome = preview.run(progress_, 0);
  progress_.clear();
  if (!outcome) return fail("{}\nNothing was changed.", outcome.error().text);

  const RestoreTally &keys = preview.keys(), &libraries = preview.libraries();
  say("Target:   {}", target->title());
  const bool changes = keys.written() + libraries.written() > 0;
  write_output(changes ? keys.preview_text("key") + libraries.preview_text("function library")
                       : keys.result_text("key") + libraries.result_text("function library"));
  const bool some_expired = mention_expired_keys();
  if (keys.total() + libraries.total() == 0) {
    return fail(
        "The archive has no key{}{} at that time{}. Nothing was changed.",
        request_.databases.empty() ? "" : fmt::format(" in database {}", fmt::join(request_.databases, " or ")),
        request_.keys.empty() ? "" : printable(fmt::format(" that matches '{}'", fmt::join(request_.keys, "' or '"))),
        some_expired ? ", unless it has expired since" : "");
  }
  if (keys.count(KeyFate::keep) > 0) {
    say("To restore the keys that exist too, add --replace, or --suffix :restored to put them beside the live ones.");
  }
  if (!changes) {
    say("There is nothing to change.");
    return check_none_refused(keys);
  }
  Result<> fits = check_memory_room(target->info(), preview.growth());
  if (fits && target->has_member_here()) fits = require_host_memory(preview.growth());
  if (!fits && !request_.ignore_maxmemory) return fail("{}\nNothing was changed.", fits.error().text);
  if (auto going = check_interruption(); !going) return going;
  if (auto agreed = confirm(request_.yes); !agreed) return agreed;
  settings.writes = true;
  return copy(*target, settings, keys.total());
}

Result<> Restore::copy(RestoreTarget& target, const CopySettings& settings, uint64_t expected) {
  KeyCopier copier(node_, target, settings);
  Result<> outcome = target.reconnect();
  const std::string history = target.replication_id(), earlier_info = target.info();
  if (outcome) outcome = copier.run(progress_, expected);
  if (outcome) outcome = repair_after_failovers(target, settings, expected, history);
  progress_.clear();
  write_output(copier.keys().result_text("key") + copier.libraries().result_text("function library"));
  if (const uint64_t evicted = evictions_between(earlier_info, target.current_info()); evicted > 0) {
    say("Warning: the target has evicted {} during the restore, because it reached its maxmemory.",
        page::count_words(evicted, "key"));
  }
  if (outcome) return check_none_refused(copier.keys());
  return fail("{}\nThe restore has stopped after {} of {}. You can safely run the command again.", outcome.error().text,
              copier.keys().total(), page::count_words(expected, "key"));
}

// Outside strict mode, a new primary may be missing keys that the old one has acknowledged. Its new replication ID reveals
// the failover, also through a proxy.
Result<> Restore::repair_after_failovers(RestoreTarget& target, const CopySettings& settings, uint64_t expected,
                                         std::string history) {
  for (int pass = 1; !target.keeps_acknowledged_writes(); ++pass) {
    if (auto connected = target.reconnect(); !connected) return connected;
    if (history == target.replication_id()) break;
    if (pass == kMostRestorePasses) return fail("The target keeps failing over, so it may be missing restored keys.");
    history = target.replication_id();
    progress_.note("The target has failed over and may have lost restored keys, so the restore runs once more.");
    if (auto copied = KeyCopier(node_, target, settings).run(progress_, expected); !copied) return copied;
  }
  return {};
}

}  // namespace

Result<int> backup_restore_command(const Request& request) {
  const archive::Second started = current_second();
  archive::Moment moment{.before_flush = request.before_flush, .branch = to_lower(request.branch)};
  if (!request.at.empty()) {
    const auto at = parse_restore_time(request.at, started);
    if (!at) {
      complain(at.error().text);
      return kUsageError;
    }
    moment.at = *at;
  }
  auto opened = OpenedArchive::open(request);
  if (!opened) return std::unexpected(opened.error());
  Result<> outcome = opened->require_files();
  if (outcome) outcome = await_moment(*opened, moment, started);
  if (!outcome) return std::unexpected(outcome.error());
  const auto chosen = choose_moment(listing_of(opened->catalog), moment, started);
  if (!chosen) return std::unexpected(chosen.error());
  if (const auto plan = opened->catalog.plan(chosen->moment); !plan) return std::unexpected(plan.error());

  const auto work = TemporaryDirectory::create(opened->archiver_directory);
  if (!work) return std::unexpected(work.error());
  Restore restore(request, *opened, *chosen, *work);
  outcome = !request.output_aof.empty() ? restore.to_aof()
            : !request.output.empty()   ? restore.to_rdb()
                                        : restore.to_server();
  if (!outcome) return std::unexpected(outcome.error());
  return 0;
}

}  // namespace holdfast::sentinel::cli
