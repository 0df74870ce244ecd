// Passes keys and values from the executor to the writer of a snapshot, as records in chunks of memory.
//
// The executor only copies (RecordStream). The writer does what costs time (RecordReplay): encoding strings, LZF,
// checksums and files. Records use the machine's byte order and are never split over chunks:
//
//   database  the records that follow belong to this database
//   text      a key with a string: expiry, key, value
//   bytes     written to the file as they are
//   string    written to the file as a string of the format
//   long_text a string of so many bytes follows, in `bytes` records
//   key       the record before was the last one of a key (`text` records count by themselves)
//
// One thread at a time; a chunk may change threads.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/primitives/rdb_output.h"
#include "node/keyspace/entry.h"

namespace holdfast::node {

struct Chunk {
  static constexpr size_t kBytes = 256 * 1024;  // unless a record needs more

  std::unique_ptr<char[]> bytes;
  size_t size = 0;
  size_t capacity = 0;
  std::string_view text() const { return {bytes.get(), size}; }
};

enum class Record : uint8_t { database, text, bytes, string, long_text, key };

class RecordStream final : public RdbOutput {
 public:
  // --- Keys with strings; `key` and `text` are copied ---
  void select(int db);  // the keys that follow belong to it
  void text(std::string_view key, std::string_view text, int64_t expires_ms);
  // --- Everything else ---
  void put_bytes(std::string_view bytes) override;
  void put_string(std::string_view text) override;
  void begin_string(uint64_t size) override;
  void put_string_piece(std::string_view piece) override;
  void key_done();

  // Returns the number of bytes in all chunks.
  size_t bytes() const { return full_bytes_ + current_.size; }
  // Returns the memory of all chunks, including their unused ends and the spare ones.
  size_t memory_bytes() const { return full_capacity_ + current_.capacity + spares_.size() * Chunk::kBytes; }
  bool empty() const { return bytes() == 0; }
  size_t full_chunks() const { return full_.size(); }
  // Removes and returns the oldest full chunk, or the current one if none is full. Requires !empty().
  Chunk take();
  // Takes back an empty chunk for reuse.
  void give_back(Chunk&& chunk);
  // Moves everything in `other` behind what is here.
  void append(RecordStream&& other);

 private:
  char* reserve(size_t bytes);
  char* begin(Record record, size_t bytes);
  void seal();

  static constexpr size_t kSpares = 8;
  Chunk current_;
  std::deque<Chunk> full_;
  std::vector<Chunk> spares_;
  size_t full_bytes_ = 0, full_capacity_ = 0;
  int db_ = -1;
  char* open_bytes_ = nullptr;  // the length of the last record if that is a `bytes` record, else null
};

// Reads records. The callbacks write the file.
class RecordReplay {
 public:
  virtual ~RecordReplay() = default;
  // Returns status() after the chunk. After an error the callbacks need not do anything.
  Result<> replay(std::string_view chunk);

 protected:
  virtual void on_database(int db) = 0;
  virtual void on_text(std::string_view key, std::string_view text, int64_t expires_ms) = 0;
  virtual void on_bytes(std::string_view bytes) = 0;
  virtual void on_string(std::string_view text) = 0;
  virtual void on_long_text(uint64_t bytes) = 0;
  virtual void on_key_done() = 0;
  virtual Result<> status() const = 0;
};

}  // namespace holdfast::node
