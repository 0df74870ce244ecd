// Connects the AOF (node/persistence/append_only_file.h) to the node: appends the effects of commands, reports what is
// durable to the commit gate and to replication, starts rewrites, and turns the AOF on and off. Executor thread only.
#pragma once

#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "node/io/persistence/persistence_context.h"
#include "node/persistence/append_only_file.h"

namespace holdfast::node {

class AofDriver final : public EffectSink {
 public:
  explicit AofDriver(PersistenceContext& context);

  AppendOnlyFile& file() { return file_; }
  const AppendOnlyFile& file() const { return file_; }
  bool enabled() const { return connected_; }
  // Returns the MISCONF error while the AOF cannot be written.
  const std::optional<std::string>& write_refusal() const { return refusal_; }

  Result<> claim();  // locks the AOF's name against other nodes
  Result<> open();   // starts appending, after the dataset is loaded
  Result<> close();  // at shutdown; writes a base first if the AOF lacks one
  void disable();
  Result<> apply_options();
  // Call these before and after replacing the whole dataset. The AOF then restarts with a base of the new data.
  void suspend();
  void resume();
  // Makes a full sync's RDB file that base, so that no rewrite has to finish first. Call it in the same turn as resume(), once
  // the node has the file's replication position. If that fails, the rewrite remains due.
  // If the file is not in `own_format`, an ordinary rewrite replaces it afterwards.
  void adopt_base(const std::string& path, bool own_format, bool foreign_commands);

  void feed(const Effect& effect) override;
  void flush();      // call it at the end of each turn of the event loop
  void sync_soon();  // makes this turn's flush() sync, whatever appendfsync says
  // Makes replies to writes wait for the disk, whatever appendfsync says.
  void sync_each_write(bool on);
  // Records a new replication ID in the AOF.
  void note_identity(ReplicationPosition position);

  AofOffset appended_offset() const { return connected_ ? file_.appended_offset() : AofOffset{}; }
  AofOffset synced_offset() const { return synced_; }
  // Returns the replication offset up to which the AOF is durable, or nothing while the AOF is off.
  std::optional<int64_t> synced_replication_offset() const;
  // Returns the same offset, but only if it is known and the AOF holds the whole dataset. For strict mode.
  std::optional<int64_t> durable_replication_offset() const;
  // See RoleHost for these three.
  std::optional<int64_t> flushed_replication_offset() const {
    return has_news_ || position_wanted_ ? std::nullopt : std::optional(file_.noted_offset());
  }
  int64_t recorded_replication_offset() const { return recorded_stream_; }
  void record_position();

  Result<std::string> background_rewrite();  // BGREWRITEAOF
  // These start a rewrite if one is due, and return whether it was. No snapshot may be running.
  bool start_scheduled_rewrite(Instant now);
  bool start_automatic_rewrite(Instant now);

 private:
  AppendOnlyFile::Options file_options() const;
  Result<> enable();
  Result<> start_rewrite();
  void update_connection();  // after the AOF was turned on or off
  void update_gating();      // after replies may have started or stopped waiting for the AOF
  void update_refusal();
  void progressed();  // more of the AOF is durable, or it has failed or recovered
  void note_stream_position();
  void report_synced();

  PersistenceContext& context_;
  const NodeOptions& options_;
  bool syncs_each_write_ = false;  // declared before file_, whose options depend on it
  AppendOnlyFile file_;
  bool connected_ = false;  // this object is one of the node's effect sinks
  bool suspended_ = false;
  bool has_news_ = false;  // Something was fed since the last flush().
  bool sync_wanted_ = false;
  bool position_wanted_ = false;
  bool failure_known_ = false;
  std::optional<std::string> refusal_;
  AofOffset synced_{};
  // On a replica and in strict mode: AOF offsets that are not durable yet, each with its replication offset.
  struct StreamPosition {
    AofOffset aof;
    int64_t stream, recorded;
  };
  std::deque<StreamPosition> stream_positions_;
  std::optional<int64_t> synced_stream_;
  int64_t recorded_stream_ = 0;
};

}  // namespace holdfast::node
