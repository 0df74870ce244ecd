// A StateStore whose writes are durable at once, and which outlives the processes that use it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include "node/replication/member_state.h"

namespace holdfast::test {

struct MemoryStateStore final : node::StateStore {
  std::optional<std::string> read(const std::string& path) override {
    const auto found = files.find(path);
    return found == files.end() ? std::nullopt : std::optional(found->second);
  }
  void write(const std::string& path, std::string text) override {
    ++writes;
    has_failed = full;
    if (!full) files[path] = std::move(text);
  }
  bool failed() const override { return has_failed; }
  Result<> finish() override { return full ? fail("No space left on device") : Result<>(); }
  void remove(const std::string& path) override { files.erase(path); }

  std::map<std::string, std::string> files;
  size_t writes = 0;
  bool full = false;  // writes fail
  bool has_failed = false;
};

}  // namespace holdfast::test
