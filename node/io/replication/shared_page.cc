#include "node/io/replication/shared_page.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <boost/crc.hpp>
#include <cerrno>
#include <cstring>

#include "common/log/log.h"

namespace holdfast::node {

// The text begins with the boot ID, in case a machine restores its shared memory from somewhere.
struct SharedPage::Layout {
  std::atomic<int64_t> number;
  std::atomic<uint64_t> length;  // This is 0 while the text is incomplete.
  std::array<char, 4080> text;
};

// Containers that share their memory can have different directories at the same path, so the name uses the inode.
SharedPage::SharedPage(const std::string& directory, std::string_view file_name, std::string boot_id)
    : boot_id_(std::move(boot_id)) {
  struct stat facts{};
  if (::stat(directory.c_str(), &facts) != 0) return;
  boost::crc_32_type digest;
  digest.process_bytes(file_name.data(), file_name.size());
  name_ = fmt::format("/holdfast-{}-{:x}-{:x}-{:08x}", ::geteuid(), facts.st_dev, facts.st_ino, digest.checksum());
}

SharedPage::~SharedPage() { unmap(); }

bool SharedPage::map(bool creates) {
  if (page_ != nullptr || name_.empty()) return page_ != nullptr;
  descriptor_ = ::shm_open(name_.c_str(), O_RDWR | (creates ? O_CREAT : 0), S_IRUSR | S_IWUSR);
  if (descriptor_ < 0 && errno == ENOENT && !creates) return false;
  const auto refuse = [this](std::string_view reason) {
    log::notice("Can't use the shared memory {}: {}. This node will lose its vote if it crashes.", name_, reason);
    unmap();
    name_.clear();
    return false;
  };
  struct stat facts{};
  if (descriptor_ < 0 || ::fstat(descriptor_, &facts) != 0) return refuse(std::strerror(errno));
  if (facts.st_uid != ::geteuid() || (facts.st_mode & (S_IWGRP | S_IWOTH)) != 0 || facts.st_nlink != 1) {
    return refuse("another user can change it");
  }
  if (::flock(descriptor_, LOCK_EX | LOCK_NB) != 0) return refuse("another process is using it");
  // Touching a page for which there is no room would end the process.
  if (const int error = ::posix_fallocate(descriptor_, 0, sizeof(Layout))) return refuse(std::strerror(error));
  void* const memory = ::mmap(nullptr, sizeof(Layout), PROT_READ | PROT_WRITE, MAP_SHARED, descriptor_, 0);
  if (memory == MAP_FAILED) return refuse(std::strerror(errno));
  page_ = static_cast<Layout*>(memory);
  return true;
}

void SharedPage::unmap() {
  if (page_ != nullptr) ::munmap(std::exchange(page_, nullptr), sizeof(Layout));
  if (descriptor_ >= 0) ::close(std::exchange(descriptor_, -1));
}

std::optional<BootMemory::Record> SharedPage::read() {
  if (!map(false) || page_->length == 0 || page_->length > page_->text.size()) return std::nullopt;
  const std::string_view text(page_->text.data(), page_->length);
  if (!text.starts_with(boot_id_)) return std::nullopt;
  return Record{std::string(text.substr(boot_id_.size())), page_->number};
}

bool SharedPage::write(std::string_view text, int64_t number) {
  if (!map(true)) return false;
  page_->length = 0;
  const size_t length = boot_id_.size() + text.size();
  if (length > page_->text.size()) return false;
  std::atomic_signal_fence(std::memory_order_seq_cst);
  std::ranges::copy(text, std::ranges::copy(boot_id_, page_->text.begin()).out);
  page_->number = number;
  page_->length = length;
  return true;
}

void SharedPage::set_number(int64_t number) {
  if (page_ != nullptr) page_->number.store(number, std::memory_order_relaxed);
}

void SharedPage::erase() {
  if (!map(false)) return;
  page_->length = 0;
  ::shm_unlink(name_.c_str());
  unmap();
}

}  // namespace holdfast::node
