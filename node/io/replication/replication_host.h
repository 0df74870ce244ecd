// Implements ReplicationHost (node/replication/host.h) with the node, the data set and persistence.
//
// Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "common/resp/request_parser.h"
#include "node/engine/admission.h"
#include "node/engine/node.h"
#include "node/io/persistence/counted_source.h"
#include "node/io/persistence/persistence_driver.h"
#include "node/io/persistence/snapshot_runner.h"
#include "node/io/replication/primary_session.h"
#include "node/io/replication/shared_page.h"
#include "node/replication/host.h"

namespace holdfast::node {

class ReplicationHostDriver final : public ReplicationHost {
 public:
  explicit ReplicationHostDriver(boost::asio::io_context& io) : io_(io) {}

  void attach(Node& node, PersistenceDriver& persistence, SnapshotRunner& snapshots);
  // Call this before the AOF is loaded, which may change it.
  void note_aof_before_load(const NodeOptions& options, FileSystem& files);

  void on_identity_change(std::function<void()> callback) { on_identity_change_ = std::move(callback); }
  void on_role_change(std::function<void(bool replica)> callback) { on_role_change_ = std::move(callback); }
  void on_site_start(std::function<void(bool complete)> callback) { on_site_start_ = std::move(callback); }
  void on_site_stop(std::function<void()> callback) { on_site_stop_ = std::move(callback); }
  void on_ping_or_sync(std::function<void(bool synced)> callback) { on_ping_or_sync_ = std::move(callback); }
  void on_primary_change(std::function<void(const std::optional<Endpoint>&)> callback) {
    on_primary_change_ = std::move(callback);
  }
  void on_save_role(std::function<void()> callback) { on_save_role_ = std::move(callback); }

  void begin_primary_stream(int db) override;
  void primary_connected(int descriptor) override;
  Result<> execute_from_primary(std::span<const std::string_view> argv) override;
  void set_replay_dialect(CommandDialect dialect) override { node_->set_replay_dialect(dialect); }
  RequiredFeatures required_features() const override { return node_->keys().required_features(); }
  size_t prefetch_stream(std::string_view stream) override;
  void read_open_slots(std::string_view text) override;
  bool stream_paused() const override;
  bool in_command() const override;
  bool replies_busy() const override;
  std::vector<PulseRequest> pulse_requests() const override;
  void command_ended() override { begin_load(); }
  int primary_stream_db() const override;
  std::optional<int64_t> synced_offset() const override { return persistence_->aof().synced_replication_offset(); }
  void keep_payload(const std::string& file, bool as_rdb_file) override;
  void sync_log_soon() override { persistence_->sync_aof_soon(); }
  void load_payload(const std::string& path, LoadTerms terms,
                    std::function<void(std::expected<LoadedPayload, LoadError>)> done) override;
  bool abandon_load() override;

  std::vector<std::string> libraries() const override;
  bool save_running() const override;
  Result<> save_to_file(const std::string& path, const Replication::SavedPosition& position, bool for_valkey,
                        std::function<void(Result<>)> done) override;
  Result<> save_to_descriptor(int descriptor, const Replication::SavedPosition& position, bool for_valkey,
                              std::function<void(Result<>)> done) override;
  uint64_t snapshot_held_bytes() const override { return snapshots_->held_bytes(); }
  void cancel_save() override;
  size_t disown_writes() override { return node_->server().disown_writes(); }
  void pause_writes(std::optional<Instant> until) override;
  void replica_synced() override;
  void replicas_pinged() override;
  void before_drain() override;
  void freeze_data(bool on) override;
  void wait_for_copies(bool on) override;
  void copies_have(int64_t offset) override;
  bool clients_wait() override;
  size_t disconnect_waiting() override;
  void tell_sentinels(const std::string& message) override;
  std::optional<int64_t> durable_replication_offset() const override {
    return persistence_->aof().durable_replication_offset();
  }
  int64_t recorded_replication_offset() const override { return persistence_->aof().recorded_replication_offset(); }
  std::optional<int64_t> flushed_replication_offset() const override {
    return persistence_->aof().flushed_replication_offset();
  }
  WallTime loaded_aof_synced_at() const override { return loaded_aof_synced_at_; }
  BootMemory* boot_memory() override { return boot_memory_.get(); }
  void record_position() override { persistence_->aof().record_position(); }
  void sync_each_write(bool on) override { persistence_->aof().sync_each_write(on); }

  void role_changed(bool replica) override;
  void primary_changed(const std::optional<Endpoint>& primary) override { on_primary_change_(primary); }
  void save_role() override { on_save_role_(); }
  void identity_changed(const Replication::SavedPosition& position) override;
  void start_site(bool complete) override;
  void stop_site() override;
  bool awaits_site_sync() const override { return node_->site().configured && !node_->site().has_state; }
  std::optional<AofProgress> aof_progress() const override;

 private:
  bool has_data() const override { return key_count() > 0; }
  uint64_t key_count() const { return total_keys(node_->keys()); }
  KeptData::Piece planted_piece() const;
  void begin_load();
  using LoadDone = std::function<void(std::expected<LoadedPayload, LoadError>)>;
  void check_and_load(const std::string& path, const LoadTerms& terms, const LoadDone& done);
  void keep_and_load(const std::string& path, const LoadTerms& terms, const LoadDone& done);
  LoadedPayload finish_load(const std::string& path, const RdbLoad& loaded);
  std::expected<LoadedPayload, LoadError> load(const std::string& path, const LoadTerms& terms);
  std::expected<LoadedPayload, LoadError> load_aside(const std::string& path, const LoadTerms& terms);

  boost::asio::io_context& io_;
  Node* node_ = nullptr;
  PersistenceDriver* persistence_ = nullptr;
  SnapshotRunner* snapshots_ = nullptr;
  std::function<void()> on_identity_change_, on_site_stop_;
  std::function<void(bool synced)> on_ping_or_sync_;
  std::function<void(bool)> on_role_change_, on_site_start_;
  std::function<void(const std::optional<Endpoint>&)> on_primary_change_;
  std::function<void()> on_save_role_;
  std::function<void()> load_;  // to be begun
  uint64_t load_number_ = 0;    // tells the present load from one that was given up while a dump was written for it
  bool loads_payload_ = false;
  struct {
    bool whole = false;                     // the dataset has all that the file has
    bool own_format = false;                // this node could have written it
    bool foreign_commands = false;          // its writer has another CommandDialect
  } payload_;                               // the one that was loaded last
  bool abandoned_ = false;                  // the payload that is being checked is not wanted any more
  std::unique_ptr<PrimarySession> stream_;  // the client that runs the primary's commands
  resp::RequestParser lookahead_;
  std::unique_ptr<SharedPage> boot_memory_;
  WallTime loaded_aof_synced_at_{};
};

}  // namespace holdfast::node
