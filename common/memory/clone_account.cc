#include "common/memory/clone_account.h"

#include <algorithm>
#include <mutex>
#include <unordered_map>

namespace holdfast::memory {

namespace {

struct Accounts {
  std::mutex mutex;  // for what the accounts contain too
  std::unordered_map<uint32_t, CloneAccount*> by_number;
  uint32_t last = 0;
};

Accounts& accounts() {
  static Accounts all;
  return all;
}

}  // namespace

CloneAccount::CloneAccount(size_t most, std::atomic<size_t>& sum) : most_(most), sum_(sum) {
  Accounts& all = accounts();
  const std::lock_guard lock(all.mutex);
  do {
    number_ = ++all.last;
  } while (number_ == 0 || !all.by_number.try_emplace(number_, this).second);
}

CloneAccount::~CloneAccount() {
  Accounts& all = accounts();
  const std::lock_guard lock(all.mutex);
  all.by_number.erase(number_);
  sum_ -= bytes_;
}

void CloneAccount::shrink_to(size_t most) {
  const std::lock_guard lock(accounts().mutex);
  if (most >= most_) return;
  const auto kept = static_cast<size_t>(static_cast<unsigned __int128>(bytes_) * most / most_);
  sum_ -= std::exchange(bytes_, kept) - kept;
  most_ = most;
}

void CloneAccount::Number::add(uint32_t number, size_t bytes) {
  Accounts& all = accounts();
  const std::lock_guard lock(all.mutex);
  const auto found = all.by_number.find(number);
  if (found == all.by_number.end()) return;
  CloneAccount& account = *found->second;
  const size_t more = std::min(bytes, account.most_ - account.bytes_);
  account.bytes_ += more;
  account.sum_ += more;
}

}  // namespace holdfast::memory
