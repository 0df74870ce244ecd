// Byte streams that the file formats are written to and read from: a file, or memory.
//
// One thread at a time. Do not use a stream after it has failed.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/base/result.h"
#include "common/fs/file_system.h"

namespace holdfast::node {

class ByteSink {
 public:
  virtual ~ByteSink() = default;
  virtual Result<> write(std::string_view bytes) = 0;  // writes all bytes
};

class ByteSource {
 public:
  virtual ~ByteSource() = default;
  virtual Result<size_t> read(std::span<char> buffer) = 0;  // returns 0 at the end
};

// The interval at which a snapshot's file is synced as it grows.
inline constexpr uint64_t kSyncEveryBytes = 4 * 1024 * 1024;

// Appends to a file. With `sync_every` > 0, syncs it each time that many bytes were written, so that the final sync of
// a large file does not flood the disk (rdb-save-incremental-fsync). With Cached::no, such a file is also written past
// the page cache, in blocks gathered here. Otherwise the kernel would find memory for each page, map it to the disk and
// free it again, which takes a fifth of a save's processor time. Use that for files that nobody reads soon.
class FileSink final : public ByteSink {
 public:
  enum class Cached : uint8_t { yes, no };
  static constexpr size_t kBlockBytes = 512 * 1024;

  explicit FileSink(File& file, uint64_t sync_every = 0, Cached cached = Cached::yes);
  Result<> write(std::string_view bytes) override;
  // Writes the remaining bytes and syncs the file. Must be the last call.
  Result<> finish();

 private:
  struct Free {
    void operator()(char* memory) const { std::free(memory); }
  };

  Result<> append(std::string_view bytes);

  File& file_;
  const uint64_t sync_every_;
  uint64_t unsynced_ = 0;
  std::unique_ptr<char, Free> block_;  // null: nothing is gathered
  size_t gathered_ = 0;
};

class FileSource final : public ByteSource {
 public:
  explicit FileSource(File& file, uint64_t offset = 0) : file_(file), offset_(offset) {}
  Result<size_t> read(std::span<char> buffer) override;

 private:
  File& file_;
  uint64_t offset_;
};

class StringSink final : public ByteSink {
 public:
  Result<> write(std::string_view bytes) override {
    // For the few bytes behind a long value the string would double, and copy it.
    const size_t needed = text_.size() + bytes.size();
    if (needed > 2 * text_.capacity()) text_.reserve(needed + 64);
    text_.append(bytes);
    return {};
  }
  const std::string& text() const { return text_; }
  std::string take() { return std::move(text_); }

 private:
  std::string text_;
};

class StringSource final : public ByteSource {
 public:
  explicit StringSource(std::string_view text) : rest_(text) {}
  Result<size_t> read(std::span<char> buffer) override;

 private:
  std::string_view rest_;
};

}  // namespace holdfast::node
