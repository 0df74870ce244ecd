// Finds where the transactions of a replication stream end, and which of them write or flush. Unlike StreamScanner, it keeps
// no arguments, so its memory does not depend on the size of a command. Pure.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/replication/stream_content.h"

namespace holdfast::node {

class TransactionScanner {
 public:
  explicit TransactionScanner(int64_t offset) : offset_(offset), complete_(offset) {}

  // What the transactions that have ended in one call contain. A single command counts as a transaction.
  struct Found {
    bool write = false;
    std::optional<int64_t> flush;  // the offset before the first transaction with FLUSHALL or FLUSHDB
  };
  // Returns nothing if the bytes are not commands. The scanner is then useless.
  std::optional<Found> scan(std::string_view bytes);

  int64_t offset() const { return offset_; }      // after all bytes so far
  int64_t complete() const { return complete_; }  // after the last whole transaction

 private:
  // The beginning of an argument. That is enough for a command's name, and for the kind of a record in a PING.
  struct Beginning {
    std::array<char, 12> bytes{};
    size_t size = 0;
  };

  bool take_header(std::string_view& bytes);
  void take_argument(std::string_view& bytes);
  void end_command(Found& found);

  int64_t offset_, complete_;
  int64_t number_ = -1;         // of the header that is being read; -1 before its first byte
  int64_t arguments_ = 0;       // of the current command; 0 between commands
  int64_t arguments_done_ = 0;  // how many of them have been passed
  int64_t argument_left_ = 0;   // bytes of the current argument that are still to come, with its line end
  std::array<Beginning, 2> beginnings_;
  StreamClassifier classifier_;
  bool in_transaction_ = false, flushes_ = false;
};

}  // namespace holdfast::node
