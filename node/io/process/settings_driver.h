// Connects the SettingsMachine to the node's users, its options, the AOF and the replication stream. Executor thread only.
#pragma once

#include <map>
#include <set>
#include <string>

#include "common/server/acl_file.h"
#include "node/engine/settings_control.h"
#include "node/io/process/config_driver.h"
#include "node/io/process/file_settings.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class SettingsDriver final : public SettingsControl, private settings::SettingsHost {
 public:
  struct Parts {
    FileSystem& fs;
    config::Registry& registry;
    const NodeOptions& options;
    Node& node;
    access::Users& users;
    server::AclFile& acl_file;
    ConfigDriver& config;
    ReplicationLog& stream;
  };
  SettingsDriver(Parts parts, std::string config_file);

  void start();           // after the users have been loaded, and before the dataset is
  void dataset_loaded();  // From now on, this node's own files do not change the table.
  void end_turn();
  void tick();

  // --- SettingsControl.
  const settings::SettingsMachine& machine() const override { return machine_; }
  void reread_files() override { files_.expire(); }
  settings::Value on_disk(const settings::Subject& subject) override { return files_.on_disk(subject); }
  settings::Subject subject_of_option(std::string_view name) const override;
  bool is_exempt_from_saving(const settings::Subject& subject) const override;
  Result<> check_saved(settings::Kind kind) override;
  Subjects recorded_by(const server::Session& session, std::string_view command,
                       std::span<const std::string_view> args) const override;
  std::string_view obstacle() const override;
  Result<> changed(Call& call, const Subjects& subjects) override;
  void reset(Call& call, const Subjects& subjects) override;
  settings::Table restorable() const override;
  void restore(Call& call, const settings::Table& entries) override;
  void users_reloaded(Call& call, const Subjects& changed) override;
  void follow_users(server::Session& me) override;
  bool apply_record(Call& call) override;
  void replica_synced() override;
  void load(const settings::Table& table, LoadKind kind) override;

 private:
  // --- SettingsHost.
  bool is_group_wide(const settings::Subject& subject) const override;
  settings::Value running(const settings::Subject& subject) const override;
  Result<> apply(const settings::Subject& subject, const settings::Value& value) override;
  settings::Value loaded(const settings::Subject& subject) const override { return files_.loaded(subject); }
  WallTime changed_at(settings::Kind kind) const override { return files_.changed_at(kind); }
  WallTime changed_on_disk_at(settings::Kind kind) const override {
    return files_.changed_on_disk_at(kind, node_.clock().wall_now());
  }

  void protect_connections();
  Result<> replicate(Call& call, const Subjects& subjects);
  Subjects unrecorded_changes() const;
  Result<> apply_user(const std::string& name, const settings::Value& value);
  Result<> take_record(Call& call, std::string_view body, bool whole_table);
  void follow_users();
  void drop_revoked_clients(const access::User& user, const server::Session& me);
  void settle();
  void send(const settings::Changes& changes);
  void send(Call& call, const settings::Changes& changes);
  void send_now(const settings::Changes& changes);  // outside a command
  void send_table();

  const Parts parts_;
  Node& node_;
  FileSettings files_;
  settings::SettingsMachine machine_{*this};
  std::map<settings::Subject, settings::Value> options_at_start_;
  settings::Table restored_;  // of the file that DATASET RESTORE has loaded last
  Instant reviewed_at_{};
  std::set<std::string> changed_users_;  // since their clients were last checked
  bool starting_ = true;
  bool table_due_ = false;  // A replica has synced.
  bool settles_soon_ = false;
};

}  // namespace holdfast::node
