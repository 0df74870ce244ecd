// Turns the replication stream after a base into the commands of an AOF. Pure.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/resp/request_parser.h"

namespace holdfast::archive {

// Returns the database that the stream has selected at an RDB file's offset, given the first kilobytes of that file.
int stream_database(std::string_view rdb);

class AofTranslator {
 public:
  explicit AofTranslator(int database) : database_(database) {}

  // Appends the whole commands among these bytes to `aof`, except for messages and those that only keep the link alive.
  Result<> translate(std::string_view bytes, std::string& aof);
  bool between_commands() const { return rest_.empty(); }

  // From now on, notes what FLUSHALL and FLUSHDB affect.
  void watch_flushes() { flushed_.clear(); }
  // Returns the databases that were flushed since then, or none after a FLUSHALL.
  std::set<int> flushed_databases() const;

 private:
  static constexpr int kAllDatabases = -1;

  bool keeps(std::span<const std::string_view> argv);

  resp::RequestParser parser_;
  std::string rest_;  // an incomplete command
  int database_;
  bool selected_ = false;
  std::set<int> flushed_;
};

}  // namespace holdfast::archive
