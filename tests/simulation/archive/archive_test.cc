// Archives a model group through failovers, forks, full syncs, crashes, power cuts, disk errors and retention.
//
// Invariants:
// - Every listed second restores a dataset that a primary had between two transactions, with no write from that second on.
// - Every listed flush restores the dataset just before a flush, and every abandoned branch can be restored.
// - The store never gets two segments with one number, and is never missing one.
// - Retention keeps every listed second of its window, and all files of another group.
// - Once the faults have ended, the newest second has all of the primary's writes.
#include <gtest/gtest.h>

#include <map>
#include <memory>
#include <set>

#include "node/archive/retention.h"
#include "tests/simulation/archive/model_archiver.h"
#include "tests/simulation/kit/seeds.h"
#include "tests/support/faulty_file_system.h"

namespace holdfast::simulation::archiving {
namespace {

using archive::Second;

struct Outcome : BasicOutcome {
  size_t seconds = 0, flushes = 0, forks = 0, deleted = 0;
};

class ArchiveWorld final : public Simulation {
 public:
  using Simulation::Simulation;

  Outcome run() {
    start_archiver();
    for (int step = 0; step < 1200 && !failed(); ++step) {
      disturb();
      advance(true);
      if (step % 300 == 299) check_everything();
      if (chance(0.004)) expire();
    }
    settle();
    return finish(outcome_);
  }

 private:
  struct Decoded {
    std::vector<archive::IndexEntry> index;
    std::string bytes;
  };

  Second second() const { return unix_ms_ / 1000; }
  void start_archiver() { archiver_ = std::make_unique<ModelArchiver>(*this, group_, disk_); }
  bool has_exited() const { return disk_.dead() || !archiver_->has_started(); }

  void disturb() {
    using Operation = test::FaultyFileSystem::Operation;
    if (chance(0.012)) group_.fail_over();
    if (chance(0.03)) group_.restart_nodes();
    if (chance(0.001)) group_.replace_data(unix_ms_);
    if (chance(0.005)) store_down_ = !store_down_;
    if (chance(0.01)) idle_ = !idle_;
    if (chance(0.002)) disk_.die_after(random().below(12));
    if (chance(0.002)) disk_.fail_operation(chance(0.5) ? Operation::sync : Operation::append, ENOSPC);
    if (archiver_ && (has_exited() || chance(0.003))) {
      const bool power_cut = chance(0.5);
      note("the archiver dies, power cut: {}", power_cut);
      archiver_.reset();
      power_cut ? disk_.crash(&random()) : disk_.restart();
      restart_at_ = second() + (chance(0.2) ? 70 : 1);
    }
    if (!archiver_ && second() >= restart_at_) start_archiver();
  }

  void advance(bool writes) {
    const Millis duration = between(50, 450);
    run_for(duration);
    unix_ms_ += duration.count();
    while (writes && !idle_ && chance(0.5)) group_.write(unix_ms_);
    group_.replicate();
    if (!archiver_) return;
    archiver_->step(second());
    if (!store_down_ && !disk_.dead() && !archiver_->waiting().empty()) upload();
  }

  void upload() {
    const archive::StoredFile file = archiver_->waiting().front().file;
    archiver_->waiting().pop_front();
    note("uploads {}", file.path);
    store_.put(file.path, disk_.content("spool/" + file.path));
    files_[file.path] = file;
    (void)disk_.remove("spool/" + file.path);
  }

  archive::Catalog catalog() const {
    std::vector<archive::StoredFile> files;
    for (const auto& [path, file] : files_) files.push_back(file);
    return archive::Catalog(files);
  }

  const Decoded& decoded(const archive::Segment& segment) {
    const auto [entry, added] = decoded_.try_emplace(segment.file.path);
    if (!added) return entry->second;
    const auto file = store_.open(segment.file.path, FileSystem::Mode::read).value();
    entry->second.index = archive::read_index(*file, segment.name).value();
    const auto read =
        archive::read_stream(*file, segment.name, segment.name.from, segment.name.to, [&](std::string_view bytes) {
          entry->second.bytes += bytes;
          return Result<>();
        });
    if (!read) fail("{} is unreadable: {}", segment.file.path, read.error().text);
    return entry->second;
  }

  std::string restore(const archive::Catalog& catalog, const archive::Moment& moment) {
    const auto plan = catalog.plan(moment);
    if (!plan) return fail("a listed time was refused: {}", plan.error().text), "";
    std::string dataset = store_.content(plan->base.file.path);
    for (const auto& piece : plan->pieces) {
      const Decoded& segment = decoded(piece.segment);
      const int64_t end = &piece == &plan->pieces.back() ? plan->target(segment.index) : piece.limit;
      const int64_t at = std::ssize(dataset), from = piece.segment.name.from;
      if (end == at) continue;
      if (end < at || at < from) return fail("{} does not continue at {}", piece.segment.file.path, at), "";
      dataset.append(segment.bytes, static_cast<size_t>(at - from), static_cast<size_t>(end - at));
    }
    return dataset;
  }

  void check_second(const archive::Catalog& catalog, const archive::Moment& moment) {
    const auto written = group_.written_at(restore(catalog, moment));
    if (!written) fail("{} restores a dataset that no primary had", archive::time_text(moment.at.value()));
    if (written >= *moment.at * 1000) fail("{} restores a later write", archive::time_text(*moment.at));
    ++outcome_.seconds;
  }

  void check_everything() {
    const archive::Catalog now = catalog();
    for (const archive::Span& span : now.spans()) {
      for (Second time = span.first; time <= span.last; ++time) check_second(now, {time, false, span.period.id});
    }
    for (const archive::ListedFlush& flush : now.flushes()) {
      if (!group_.is_followed_by_flush(restore(now, {flush.time, true, flush.period.id}))) {
        fail("the flush at {} restores another dataset", archive::time_text(flush.time));
      }
      ++outcome_.flushes;
    }
    for (const archive::AbandonedBranch& branch : now.abandoned_branches()) {
      check_second(now, {branch.last, false, branch.branch.str()});
      ++outcome_.forks;
    }
    for (const archive::Period& period : now.periods()) {
      if (archive::Lineage::all_of(period).size() > 1) fail("the segments of {} are not consecutive", period.name.id);
    }
  }

  static std::set<Second> seconds_from(const archive::Catalog& catalog, Second oldest) {
    std::set<Second> seconds;
    for (const archive::Span& span : catalog.spans()) {
      for (Second time = std::max(span.first, oldest); time <= span.last; ++time) seconds.insert(time);
    }
    return seconds;
  }

  void expire() {
    const archive::Catalog before = catalog();
    const Second oldest = second() - static_cast<Second>(random().below(120));
    if (!node::expired_files(before, {"ffffffffffffffff"}, oldest).empty()) fail("another group deletes our files");
    for (const std::string& path : node::expired_files(before, {kOwner}, oldest)) {
      note("deletes {}", path);
      outcome_.deleted += files_.erase(path);
    }
    const archive::Catalog after = catalog();
    if (seconds_from(before, oldest) != seconds_from(after, oldest)) fail("retention has deleted a second");
    if (!before.spans().empty() && after.spans().empty()) fail("retention has deleted everything");
  }

  void settle() {
    note("the faults end");
    disk_.clear_failures();
    if (!archiver_ || has_exited()) {
      archiver_.reset();
      disk_.restart();
      start_archiver();
    }
    disk_.die_after(UINT64_MAX);
    store_down_ = false;
    group_.restart_nodes();
    for (int step = 0; step < 400; ++step) advance(step < 40);
    if (failed()) return;
    check_everything();
    if (restore(catalog(), {}) != group_.nodes()[group_.primary()].stream) fail("the newest second is missing writes");
  }

  int64_t unix_ms_ = 1'800'000'000'000;
  ModelGroup group_{*this};
  test::FaultyFileSystem disk_, store_;
  std::unique_ptr<ModelArchiver> archiver_;
  std::map<std::string, archive::StoredFile> files_;
  std::map<std::string, Decoded> decoded_;
  Second restart_at_ = 0;
  bool store_down_ = false, idle_ = false;
  Outcome outcome_;
};

Outcome run_history(uint64_t seed, bool traced) { return ArchiveWorld(seed, traced).run(); }

TEST(ArchiveSimulation, EveryListedSecondRestoresADatasetThatTheGroupHad) {
  Outcome total;
  const Seeds seeds = chosen_seeds(std::max<uint64_t>(seed_count(2000) / 20, 1));
  run_seeds(seeds, run_history, [&](const Outcome& outcome) {
    total.seconds += outcome.seconds;
    total.flushes += outcome.flushes;
    total.forks += outcome.forks;
    total.deleted += outcome.deleted;
  });
  if (seeds.count < 50) return;
  for (const size_t count : {total.seconds, total.flushes, total.forks, total.deleted}) EXPECT_GT(count, 0U);
}

TEST(ArchiveSimulation, ASeedAlwaysGivesTheSameHistory) { expect_deterministic(chosen_seeds(2), run_history); }

}  // namespace
}  // namespace holdfast::simulation::archiving
