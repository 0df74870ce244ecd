// A journal beside an increment of the append-only file, for `appendfsync always`: a file of fixed size that holds a
// second copy of the log's last bytes. Syncing it takes half as long as syncing the log, or less, because it never
// grows: the file system has no new length and no new blocks to make durable.
//
// The log is written first and stays complete: after a killed process, any reader finds all of it. Only a power cut can
// lose its unsynced end, which replay_aof_journal() restores before the log is loaded. See docs/formats/aof.md for the
// format.
//
// The file has two halves, used in turn. Each record states how many of the bytes before it the log's file may lack. A
// half is reused only when a durable record outside it states that the log's file has everything that the half holds,
// or when the log's file lacks nothing at all. So whatever a power cut leaves of both files, the records that continue
// from the durable part of the log are there.
//
// One thread at a time may use a journal. Handles from open_again() may be synced at the same time.
#pragma once

#include <array>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/fs/file_system.h"

namespace holdfast::node {

class AofJournal {
 public:
  static constexpr uint64_t kBytes = 8 * 1024 * 1024;
  static constexpr uint64_t kMaxRecord = 64 * 1024;  // larger writes are not worth writing twice

  // Creates a durable journal for `file_name`, in the same folder. `bytes` must make two halves of whole blocks.
  static Result<std::unique_ptr<AofJournal>> create(FileSystem& fs, std::string path, std::string_view file_name,
                                                    uint64_t bytes = kBytes);

  // Offsets count all bytes that were ever logged (AofWriter).
  struct Place {
    uint64_t position = 0;      // in the log's file
    uint64_t begin = 0;         // its offset
    uint64_t file_durable = 0;  // the offset up to which the file itself is durable; at most `begin`
  };
  // Returns whether a record of `bytes` bytes fits at `place`. `known_durable` is the largest `file_durable` of all
  // durable records.
  bool has_room(uint64_t bytes, const Place& place, uint64_t known_durable) const;
  // Writes a record; requires has_room(). It is durable once a sync that began after this call has succeeded.
  Result<> add(std::string_view bytes, const Place& place);
  // Returns whether the last record began a half. The log's file should then be synced before that half is full.
  bool began_half() const { return began_half_; }

  // Returns another handle of the file, to sync it by; null if none can be opened.
  std::unique_ptr<File> open_again() const { return file_->open_again(); }

 private:
  struct Half {
    uint64_t begin = 0, end = 0;  // in the file; the next record comes at `next`
    uint64_t next = 0;
    uint64_t offset = 0;  // where its last record ends
  };
  AofJournal(std::unique_ptr<File> file, uint64_t bytes, uint64_t nonce);

  const std::unique_ptr<File> file_;
  const uint64_t nonce_;
  std::array<Half, 2> halves_;
  size_t current_ = 0;
  bool began_half_ = false;
  uint64_t sequence_ = 0;
  std::string record_;
};

// Adds to the log's file what the journal at `path` has and the file may lack, and makes it durable. Returns how many
// bytes longer the file is now. Can be repeated after a crash at any point. Succeeds if there is no journal, or if its
// log's file does not exist.
//
// While the same kernel runs, the file ends where the last write ended, or where somebody has cut it since, so its
// length is kept. If the file's contents differ from the journal, another program has written to it: it is left alone,
// with a warning.
Result<uint64_t> replay_aof_journal(FileSystem& fs, const std::string& path);

// Removes the journal durably.
Result<> remove_aof_journal(FileSystem& fs, const std::string& path);

}  // namespace holdfast::node
