#include "node/io/replication/payload_spool.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <utility>
#include <vector>

#include "common/log/log.h"
#include "common/process/memory_limit.h"

namespace holdfast::node {

namespace {

constexpr uint64_t kStep = 4 * 1024 * 1024;      // bytes to free at a time; whole pages
constexpr uint64_t kLook = 64 * 1024 * 1024;     // bytes to receive between two checks of the machine's free memory
constexpr uint64_t kReserve = 64 * 1024 * 1024;  // bytes of memory to leave to other processes

}  // namespace

Result<> PayloadSpool::begin(const std::string& file, std::optional<uint64_t> bytes) {
  remove();
  path_ = file;
  (void)files_.remove(file);  // after a power failure, this name may still lead to the AOF's base
  auto opened = files_.open(file, FileSystem::Mode::create);
  if (!opened) return go_to_memory(opened.error().text);
  file_ = std::move(*opened);
  const auto space = files_.space(directory_of(file));
  if (!bytes || !space || space->available >= *bytes) return {};
  return go_to_memory(
      fmt::format("{}: {} MB are left on the disk, and {} MB are needed", file, space->available >> 20, *bytes >> 20));
}

Result<> PayloadSpool::append(std::string_view bytes) {
  if (in_memory()) return put_in_memory(bytes);
  if (!file_) return fail("{}: it is closed", path_);
  const auto written = file_->append(bytes);
  if (!written) {
    if (auto moved = go_to_memory(written.error().text); !moved) return moved;
    return put_in_memory(bytes);
  }
  size_ += bytes.size();
  return {};
}

// Moves the payload from the file to memory and continues there.
Result<> PayloadSpool::go_to_memory(std::string_view reason) {
  log::warning("Can't write the RDB file of a full sync to disk: {}. It is received in memory instead", reason);
  const std::unique_ptr<File> file = std::exchange(file_, nullptr);
  const std::string path = std::exchange(path_, {});
  const uint64_t size = std::exchange(size_, 0);
  Result<> moved;
  memory_ = ::memfd_create("payload", MFD_CLOEXEC);
  if (memory_ < 0) {
    moved = fail_errno(errno, "memfd_create");
  } else {
    path_ = fmt::format("/proc/self/fd/{}", memory_);
  }
  std::vector<char> buffer(size > 0 ? kStep : 0);
  while (moved && size_ < size) {
    const auto count = file->read_at(size_, std::span(buffer).first(std::min<uint64_t>(kStep, size - size_)));
    if (!count || *count == 0) {
      moved = count ? fail("{}: it is shorter than it was", path) : Result<>(std::unexpected(count.error()));
    } else {
      moved = put_in_memory({buffer.data(), *count});
    }
  }
  if (file) (void)files_.remove(path);
  return moved;
}

Result<> PayloadSpool::put_in_memory(std::string_view bytes) {
  if (size_ + bytes.size() > checked_) {
    const uint64_t available = process::available_memory();
    if (available < kReserve + kLook) return fail("the machine has no memory for it: {} MB are left", available >> 20);
    checked_ = size_ + kLook;
  }
  while (!bytes.empty()) {
    const ssize_t count = ::write(memory_, bytes.data(), bytes.size());
    if (count > 0) {
      bytes.remove_prefix(static_cast<size_t>(count));
      size_ += static_cast<uint64_t>(count);
    } else if (errno != EINTR) {
      return fail_errno(errno, "memory");
    }
  }
  return {};
}

void PayloadSpool::forget_below(uint64_t offset) {
  if (!in_memory() || offset < forgotten_ + kStep) return;
  const uint64_t end = offset / kStep * kStep;
  (void)::fallocate(memory_, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, static_cast<off_t>(forgotten_),
                    static_cast<off_t>(end - forgotten_));  // else it goes with the rest
  forgotten_ = end;
}

void PayloadSpool::remove() {
  if (!path_.empty() && !in_memory()) (void)files_.remove(path_);  // may fail: the next payload replaces the file
  if (in_memory()) ::close(memory_);
  memory_ = -1;
  file_.reset();
  path_.clear();
  size_ = forgotten_ = 0;
  checked_ = kUnchecked;
}

}  // namespace holdfast::node
