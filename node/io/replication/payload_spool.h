// Stores the payload of a full resync until it is loaded: in a file in `dir`, or in memory if the file cannot be
// written (a read-only folder, a full disk).
//
// Memory is freed during the load (see forget_below()), so the payload shrinks while the data set grows. Executor
// thread.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/fs/file_system.h"

namespace holdfast::node {

class PayloadSpool {
 public:
  explicit PayloadSpool(FileSystem& files) : files_(files) {}
  ~PayloadSpool() { remove(); }
  PayloadSpool(const PayloadSpool&) = delete;
  PayloadSpool& operator=(const PayloadSpool&) = delete;

  // Begins a new payload in `file`, or in memory if that cannot be created. `bytes` is the payload's size, if known.
  Result<> begin(const std::string& file, std::optional<uint64_t> bytes);
  // Fails if neither disk nor memory has room.
  Result<> append(std::string_view bytes);

  bool empty() const { return path_.empty(); }  // not begun, or removed
  bool in_memory() const { return memory_ >= 0; }
  const std::string& path() const { return path_; }  // the path from which to read the payload
  // Frees memory below `offset`, which must not be read again.
  void forget_below(uint64_t offset);
  void remove();

 private:
  static constexpr uint64_t kUnchecked = 16 * 1024 * 1024;  // bytes accepted without checking free memory

  Result<> go_to_memory(std::string_view reason);
  Result<> put_in_memory(std::string_view bytes);

  FileSystem& files_;
  std::string path_;
  std::unique_ptr<File> file_;
  int memory_ = -1;  // descriptor of the memory file; -1 if the payload is not in memory
  uint64_t size_ = 0;
  uint64_t checked_ = kUnchecked;  // there was enough memory up to this size
  uint64_t forgotten_ = 0;
};

}  // namespace holdfast::node
