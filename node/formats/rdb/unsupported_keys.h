// Counts the keys of an RDB file whose values this server does not support, so that one message can name all their types.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "common/base/result.h"

namespace holdfast::node {

class UnsupportedKeys {
 public:
  // `description` is that of RdbValue.
  void add(int db, std::string_view key, const std::string& description, bool skippable);
  uint64_t count() const { return count_; }

  // Returns the warning for a load that skipped these keys.
  std::string warning() const;
  // Returns the error for a load that refuses them.
  Error refusal(bool read_whole_file) const;

 private:
  std::string counts_by_type() const;

  std::map<std::string, uint64_t> counts_;
  uint64_t count_ = 0;
  std::string example_;  // It names the key that cannot be skipped, or else the first key.
  bool skippable_ = true;
};

}  // namespace holdfast::node
