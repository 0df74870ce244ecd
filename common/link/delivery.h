// The proxy's report that it has received a link's frames, which lets all nodes delete that link's receipt. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/link/encoding.h"
#include "common/time/clock.h"

namespace holdfast::link {

// The proxy keeps a client for this long while its node is unreachable, which is about as long as Linux retransmits.
inline constexpr Seconds kLongestPartition{15 * 60};
// Nodes keep what that client needs to resume for a little longer, because the proxy does not notice a partition immediately.
inline constexpr Seconds kResumableFor = kLongestPartition + Seconds(60);

struct Delivery {
  // A node may stop reading a link that has this much unanswered input. Deliveries then acknowledge that link's frames.
  static constexpr uint64_t kLongInput = 8 * 1024;
  static constexpr size_t kBytes = 2 * sizeof(uint64_t);
  static constexpr size_t kMaxInChunk = 256;
  // In place of a number of frames: the link's client is gone, so the node closes the link.
  static constexpr uint64_t kAbandoned = UINT64_MAX;

  uint64_t link = 0;
  uint64_t frames = 0;  // the number of the last frame that the proxy has received
  bool operator==(const Delivery&) const = default;
};

inline void put_delivery(std::string& deliveries, const Delivery& delivery) {
  put_word(deliveries, delivery.link);
  put_word(deliveries, delivery.frames);
}

// Ignores an incomplete delivery at the end.
template <class Visit>
void for_each_delivery(std::string_view deliveries, Visit visit) {
  for (Reader reader(deliveries); reader.rest().size() >= Delivery::kBytes;) {
    visit(Delivery{reader.word(), reader.word()});
  }
}

}  // namespace holdfast::link
