// Replaces a primary's dataset with an RDB file, for DATASET RESTORE or a site sync.
//
//   checking     The whole file is read once while clients are served, so a damaged file changes nothing.
//   keeping      The present dataset goes to the kept data. From here on, clients get -LOADING.
//   loading      A new branch of the history begins, and the file is loaded.
//   saving       The RDB file or AOF is written, so that a crash cannot bring the old data back after the reply.
//   committing   Clients are served again and replicas resynchronize. In strict mode, the reply waits for the voters.
//
// Replicas get nothing before the last stage. So after a crash the group has either the old dataset or the restored one.
// Executor thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "node/io/persistence/aof_driver.h"
#include "node/io/persistence/dataset_loader.h"
#include "node/io/persistence/persistence_context.h"
#include "node/io/persistence/rdb_saver.h"

namespace holdfast::node {

class DatasetRestorer {
 public:
  using Done = std::function<void(const Result<>&)>;

  DatasetRestorer(PersistenceContext& context, DatasetLoader& loader, AofDriver& aof, RdbSaver& rdb)
      : context_(context), loader_(loader), aof_(aof), rdb_(rdb) {}

  // `on_saved` is called after the saving stage. `committed` returns whether the restored data is as safe as an
  // acknowledged write.
  void attach(std::function<void()> on_saved, std::function<bool()> committed) {
    on_saved_ = std::move(on_saved);
    committed_ = std::move(committed);
  }
  // See PersistenceControl::restore().
  Result<> begin(std::string_view file, bool detach, Done done);
  // Does the same with another site's snapshot, whose site state this site adopts. `done` does not wait for the voters.
  Result<> begin_site_sync(const std::string& path, Done done);
  void tick();  // call it a few times a second
  // Returns whether clients get -LOADING although the dataset is whole, so that a shutdown can save it.
  bool only_holds_clients() const { return job_ && (job_->stage == Stage::keeping || job_->stage == Stage::saving); }

 private:
  enum class Stage : uint8_t { waiting, checking, keeping, loading, saving, committing };
  enum class Purpose : uint8_t { restore, detach, site_sync };
  struct Job {
    std::string name;  // the file's path, for messages
    // The file stays open, because the kept data may delete it and a save may replace it.
    std::shared_ptr<const int> descriptor;
    uint64_t bytes = 0;
    Done done;
    Purpose purpose = Purpose::restore;
    std::string site_state = {};  // the adopted one
    Stage stage = Stage::waiting;
    std::optional<RdbSaver::Kept> kept = {};
    Result<> outcome = {};

    bool syncs_site() const { return purpose == Purpose::site_sync; }
    std::string_view title() const { return syncs_site() ? "Site sync" : "DATASET RESTORE"; }
    std::string path() const { return fmt::format("/proc/self/fd/{}", *descriptor); }
  };

  Result<Job> open(std::string_view file) const;
  static Result<Job> open_file(const std::string& path, int flags);
  Result<> start(Result<Job> job, Purpose purpose, Done done);
  Result<> check_node(Purpose purpose) const;
  Result<> check_file();
  DatasetLoader::KeyFilter own_keys() const;
  bool persistent() const { return aof_.enabled() || rdb_.has_save_points(); }
  void advance();
  void keep();
  void load();
  Result<> load_file();
  void load_kept_data();
  void save();
  void saved(bool ok);
  void hold_clients();
  void release_clients();
  void finish(const Result<>& outcome);

  PersistenceContext& context_;
  DatasetLoader& loader_;
  AofDriver& aof_;
  RdbSaver& rdb_;
  std::function<void()> on_saved_;
  std::function<bool()> committed_;
  std::optional<Job> job_;
};

}  // namespace holdfast::node
