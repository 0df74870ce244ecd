// A child holdfast-node that has loaded a retrieved AOF. Only a Unix socket in its private directory reaches it.
#pragma once

#include <sys/types.h>

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/cli/io/pipeline.h"
#include "sentinel/cli/io/terminal.h"

namespace holdfast::sentinel::cli {

// Applies check_host_memory() to the present. The node does so while it loads, and before each exchange.
Result<> require_host_memory(int64_t member_growth = 0);

class TemporaryNode {
 public:
  static constexpr std::string_view kAofDirectory = "appendonlydir", kRdbFile = "dump.rdb";

  // `directory` contains kAofDirectory.
  explicit TemporaryNode(std::string directory) : directory_(std::move(directory)) {}
  TemporaryNode(const TemporaryNode&) = delete;
  TemporaryNode& operator=(const TemporaryNode&) = delete;
  ~TemporaryNode() { stop(); }

  // Starts the node, and returns when it serves.
  Result<> load(ProgressLine& progress);

  Result<Replies> exchange(const CommandBatch& commands);
  // For these, an error reply is a failure.
  Result<resp::Reply> ask(std::initializer_list<std::string_view> command);
  Result<> run(std::initializer_list<std::string_view> command);

  Result<std::vector<int>> databases();  // those that have keys
  // Selects the database, and passes the keys that match to `visit`, several hundred at a time.
  using KeysVisitor = std::function<Result<>(const Replies& keys)>;
  Result<> scan(int database, std::span<const std::string> patterns, const KeysVisitor& visit);

  std::string last_log_lines() const;

 private:
  Result<> start(int databases);
  Result<> await_loading(ProgressLine& progress);
  void stop();

  const std::string directory_;
  pid_t process_ = 0;
  std::optional<Pipeline> connection_;
};

}  // namespace holdfast::sentinel::cli
