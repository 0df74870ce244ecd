#include "sentinel/proxy/core/memory_budget.h"

#include <algorithm>
#include <utility>

namespace holdfast::sentinel::proxy {

// --- One client.

MemoryBudget::Account::Account(MemoryBudget& budget, uint64_t id, ProxiedClient& client)
    : budget_(budget), id_(id), client_(client), in_accounts_(budget.accounts_.insert(budget.accounts_.end(), this)) {}

MemoryBudget::Account::~Account() {
  leave_queue();
  budget_.used_ -= bytes_;
  budget_.accounts_.erase(in_accounts_);
}

size_t MemoryBudget::Account::ration_input() {
  if (client_.input_bytes() < budget_.share()) return budget_.share();
  if (client_.state() != ProxiedClient::State::linked) return refuse();
  if (queue_for(kMaxRead)) return kMaxRead;
  if (place_->ticks < kQueueTicks || !client_.stream_input()) return refuse();
  count();
  return budget_.share();
}

size_t MemoryBudget::Account::ration_output() {
  using Mode = ArrivingFrame::Mode;
  std::optional<ArrivingFrame>& frame = client_.arriving_frame();
  if (!frame || frame->mode() != Mode::reserved) {
    const bool reads_ahead = !client_.to_client().empty() && client_.state() != ProxiedClient::State::greeting;
    if (budget_.is_tight() && reads_ahead && !may_read_ahead()) return refuse();
    if (frame && frame->mode() == Mode::undecided && !decide(*frame)) return refuse(frame->missing_bytes());
  }
  if (!budget_.is_tight()) return kMaxRead;
  const uint64_t reserved = frame && frame->mode() == Mode::reserved ? frame->missing_bytes() : 0;
  return std::clamp<uint64_t>(reserved, budget_.share(), kMaxRead);
}

// A client that sends a whole pipeline before it reads would never finish, because its link takes more input only as its
// replies arrive.
bool MemoryBudget::Account::may_read_ahead() const {
  return stalled_ticks_ >= kUnreadTicks && client_.waits_for_reply() && budget_.fits(kMaxRead);
}

// Returns false if the frame has to wait.
bool MemoryBudget::Account::decide(ArrivingFrame& frame) {
  const uint64_t bytes = frame.missing_bytes();
  if (budget_.used_ + bytes <= budget_.tight_from_ || bytes <= budget_.share() || queue_for(bytes)) {
    frame.reserve();
  } else if (bytes > budget_.limit_ || place_->ticks >= kQueueTicks) {
    frame.stream();
  } else {
    return false;
  }
  count();
  return true;
}

// Enters the queue if necessary, and returns whether the client may have the memory now.
bool MemoryBudget::Account::queue_for(uint64_t bytes) {
  if (!place_) place_ = Place{budget_.queue_.insert(budget_.queue_.end(), this), client_.kept_from()};
  place_->asked = true;
  if (budget_.queue_.front() != this) return false;
  const bool fits = budget_.fits(bytes);
  budget_.wake_below_ = fits ? budget_.tight_from_ : budget_.used_;
  return fits;
}

// The length of a request is unknown, so its client keeps its place until the node has replied.
bool MemoryBudget::Account::needs_place() const {
  const std::optional<ArrivingFrame>& frame = client_.arriving_frame();
  if (frame && frame->mode() == ArrivingFrame::Mode::undecided) return true;
  return client_.state() == ProxiedClient::State::linked && budget_.is_tight() &&
         client_.input_bytes() >= budget_.share() && client_.kept_from() == place_->kept_from;
}

void MemoryBudget::Account::leave_queue() {
  if (!place_) return;
  if (budget_.queue_.front() == this) budget_.wake_below_ = UINT64_MAX;
  budget_.queue_.erase(place_->in_queue);
  place_.reset();
}

size_t MemoryBudget::Account::refuse(uint64_t wanted_bytes) {
  refused_ = true;
  starved_ |= !budget_.fits(wanted_bytes);
  return 0;
}

// --- All clients.

// A client can hold two shares in each direction, so all shares together add at most a quarter to the limit.
size_t MemoryBudget::share() const { return std::clamp<uint64_t>(limit_ / 16 / accounts_.size(), kMinShare, kMaxRead); }

std::optional<uint64_t> MemoryBudget::take_wakeup() {
  if (queue_.empty() || used_ >= wake_below_) return std::nullopt;
  wake_below_ = 0;
  return queue_.front()->id_;
}

void MemoryBudget::tick(bool primary_responds) {
  has_starved_ = false;
  for (Account* account : accounts_) {
    account->refused_ = false;
    has_starved_ |= std::exchange(account->starved_, false);
    account->stalled_ticks_ = account->client_.to_client().empty() ? 0 : account->stalled_ticks_ + 1;
    if (!account->place_) continue;
    const bool counts = primary_responds || account->client_.read_only();
    account->place_->ticks = counts ? account->place_->ticks + 1 : 0;
    // A client that pauses in the middle of a request must not block the queue.
    if (!std::exchange(account->place_->asked, false)) account->leave_queue();
  }
}

std::optional<uint64_t> MemoryBudget::victim() const {
  if (!is_tight()) return std::nullopt;
  // Reading more slowly does not limit the state of connections, such as millions of subscriptions.
  const bool overrun =
      used_ > limit_ + std::max<uint64_t>(limit_ / 2, 64 * kMaxRead) + accounts_.size() * 4 * kMinShare;
  const Account* largest = nullptr;
  for (const Account* account : accounts_) {
    const bool obstructs = has_starved_ && account->stalled_ticks_ >= kStalledTicks && account->bytes_ > 4 * share();
    if ((overrun || obstructs) && (largest == nullptr || account->bytes_ > largest->bytes_)) largest = account;
  }
  return largest == nullptr ? std::nullopt : std::optional(largest->id_);
}

}  // namespace holdfast::sentinel::proxy
