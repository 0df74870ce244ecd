#include "sentinel/proxy/core/blame.h"

#include <algorithm>
#include <utility>

namespace holdfast::sentinel::proxy {

// Half of down-after leaves time for the notice to arrive. The upper limit covers an operator who does not wait for the
// sentinels, and shuts down a primary that replies BUSY.
bool is_evidence(const link::RunningNotice& notice, Millis down_after) {
  constexpr Millis kAlwaysLong{2000};
  return notice.crashed ||
         notice.duration >= (down_after > Millis(0) ? std::min(down_after / 2, kAlwaysLong) : kAlwaysLong);
}

// A large process closes its sockets only after it has freed its memory, so the failover can come first.
bool may_be_fatal(const link::RunningNotice& last, Loss loss) {
  return last.tag != 0 && !last.ended && (loss == Loss::process_ended || last.grew);
}

// The name stays after the request has ended, because the failover that it caused may already be under way.
void Blame::named(uint64_t position, uint64_t answered) {
  std::erase_if(named_, [&](uint64_t old) { return old < answered || old == position; });
  named_.push_back(position);
}

bool Blame::primary_replaced(uint64_t answered, uint64_t sent) {
  std::erase_if(blamed_, [&](uint64_t position) { return position < answered; });
  for (const uint64_t position : std::exchange(named_, {})) {
    if (std::ranges::count(blamed_, position) > 0) return false;
    blamed_.push_back(position);
  }
  const uint64_t suspected = std::exchange(resent_, sent);
  return suspected <= answered || std::exchange(blamed_until_, suspected) <= answered;
}

std::string Blame::notes(uint64_t answered) const {
  using link::Rejection;
  std::string text;
  for (const uint64_t position : blamed_) {
    if (position >= answered) text += link::text_of(Rejection{Rejection::Kind::named, position});
  }
  if (blamed_until_ > answered) text += link::text_of(Rejection{Rejection::Kind::suspected, blamed_until_});
  return text;
}

}  // namespace holdfast::sentinel::proxy
