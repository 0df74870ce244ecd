// Implements CONFIG GET, SET and REWRITE for the running node: reads and changes options in the registry.
//
// Executor thread only.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/config/registry.h"
#include "common/config/rewriter.h"
#include "common/fs/file_system.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/io/persistence/file_claims.h"
#include "node/io/process/role_file.h"
#include "node/io/role/state_writer.h"
#include "node/options/node_options.h"

namespace holdfast::node {

class ConfigDriver final : public ConfigControl {
 public:
  // `config_file` is empty if the node was started without one.
  ConfigDriver(FileSystem& fs, config::Registry& registry, NodeOptions& options, std::string config_file,
               const FileClaims& claims)
      : fs_(fs),
        registry_(registry),
        options_(options),
        config_file_(std::move(config_file)),
        claims_(claims),
        role_file_(fs, options) {}

  void attach(Node& node, StateWriter& state_writer);  // must be called before the first request
  // With state-dir, sets `replicaof` to the role that the previous process had.
  void recall_role();
  void primary_changed(const std::optional<Endpoint>& primary);  // none: the node is a primary
  void save_role();                 // rewrites the config file as soon as the disk responds
  void finish_postponed_rewrite();  // a sentinel's CONFIG REWRITE that arrived while the disk stalled
  void retry_postponed_rewrite();   // Call this periodically while the disk responds.

  std::vector<std::pair<std::string, std::string>> get(std::span<const std::string_view> globs) const override;
  Result<> set(std::span<const std::string_view> pairs, bool local_client) override;
  bool sensitive(std::string_view name) const override;
  Result<> rewrite() override { return rewrite(config::RewriteScope::changed); }
  Result<> rewrite_all() override { return rewrite(config::RewriteScope::all); }

 private:
  bool is_replicated(const std::string& subject) const;
  Result<> rewrite(config::RewriteScope scope);
  Result<> check_disk(config::RewriteScope scope);
  Result<> write_files(config::RewriteScope scope);
  Result<> save_state(const config::UserLines& users);

  FileSystem& fs_;
  config::Registry& registry_;
  NodeOptions& options_;
  const std::string config_file_;
  const FileClaims& claims_;
  RoleFile role_file_;
  std::optional<config::EditTracker> edits_;     // empty if the config file is never rewritten
  std::map<std::string, std::string> at_start_;  // the first values of the options that CONFIG SET has named
  std::optional<config::RewriteScope> postponed_;
  Instant postponed_at_{};
  Node* node_ = nullptr;
  StateWriter* state_writer_ = nullptr;
};

}  // namespace holdfast::node
