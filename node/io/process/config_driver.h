// Implements CONFIG GET, SET and REWRITE for the running node: reads and changes options in the registry.
//
// Executor thread only.
#pragma once

#include <string>

#include "common/config/registry.h"
#include "common/config/rewriter.h"
#include "common/fs/file_system.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/options/node_options.h"

namespace holdfast::node {

class ConfigDriver final : public ConfigControl {
 public:
  // `config_file` is empty if the node was started without one.
  ConfigDriver(FileSystem& fs, config::Registry& registry, NodeOptions& options, std::string config_file)
      : fs_(fs), registry_(registry), options_(options), config_file_(std::move(config_file)) {}

  void attach(Node& node) { node_ = &node; }  // must be called before the first request

  std::vector<std::pair<std::string, std::string>> get(std::span<const std::string_view> globs) const override;
  Result<> set(std::span<const std::string_view> pairs, bool local_client) override;
  bool sensitive(std::string_view name) const override;
  Result<> rewrite() override { return rewrite(config::RewriteScope::changed); }
  Result<> rewrite_all() override { return rewrite(config::RewriteScope::all); }

 private:
  Result<> rewrite(config::RewriteScope scope);

  FileSystem& fs_;
  config::Registry& registry_;
  NodeOptions& options_;
  const std::string config_file_;
  Node* node_ = nullptr;
};

}  // namespace holdfast::node
