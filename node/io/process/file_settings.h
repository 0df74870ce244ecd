// What the config file, its included files, the ACL file, the environment and the command line say about users and
// group-wide options. Values are normalized, so that another spelling or a rewrite is not mistaken for an edit.
// Executor thread only.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "common/access/users.h"
#include "common/config/registry.h"
#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "node/options/node_options.h"
#include "node/settings/setting_table.h"

namespace holdfast::node {

settings::Value setting_value(const config::Option& option);
settings::Value setting_value(const access::User* user);  // `user` may be null

class FileSettings {
 public:
  // `config_file` is empty if the node was started without one.
  FileSettings(FileSystem& fs, config::Registry& registry, const NodeOptions& options, const access::Users& users,
               std::string config_file)
      : fs_(fs), registry_(registry), options_(options), users_(users), config_file_(std::move(config_file)) {}

  // Call these when the node has loaded all its files, or its ACL file again.
  void note_start(WallTime now);
  void note_acl_load(WallTime now);

  settings::Value loaded(const settings::Subject& subject) const;
  WallTime changed_at(settings::Kind kind) const {
    return kind == settings::Kind::user ? users_changed_at_ : options_changed_at_;
  }
  std::vector<std::string> loaded_users() const;
  bool has_loaded_user(const std::string& name) const { return loaded_.users->contains(name); }
  void expire() { config_is_current_ = acl_is_current_ = false; }  // The next on_disk() reads the files again.
  // Files that would fail a restart count as they were when they were last valid.
  settings::Value on_disk(const settings::Subject& subject);
  WallTime changed_on_disk_at(settings::Kind kind, WallTime now) const;

 private:
  using OptionLines = std::map<std::string, std::vector<config::Occurrence>>;
  using UserRules = std::map<std::string, config::Words>;
  struct Lines {
    std::shared_ptr<const OptionLines> options = std::make_shared<OptionLines>();
    std::shared_ptr<const UserRules> users = std::make_shared<UserRules>();
  };

  void read_config(const std::string& text);
  void read_acl_file();
  Result<settings::Value> value_in(const Lines& lines, const settings::Subject& subject) const;

  FileSystem& fs_;
  config::Registry& registry_;
  const NodeOptions& options_;
  const access::Users& users_;
  const std::string config_file_;
  Lines loaded_, on_disk_;
  // The texts from which on_disk_ was made, so that a command need not parse unchanged files.
  std::string config_text_, acl_text_;
  WallTime options_changed_at_{}, users_changed_at_{};  // of loaded_
  bool has_includes_ = false;
  bool has_given_lines_ = false;  // The environment or the command line sets a user or a group-wide option.
  bool config_is_current_ = true, acl_is_current_ = true;
};

}  // namespace holdfast::node
