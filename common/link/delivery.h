// The proxy's report that it has received a link's frames, which lets all nodes delete that link's receipt. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "common/link/encoding.h"

namespace holdfast::link {

struct Delivery {
  // A node may stop reading a link that has this much unanswered input. Deliveries then acknowledge that link's frames.
  static constexpr uint64_t kLongInput = 8 * 1024;
  static constexpr size_t kBytes = 2 * sizeof(uint64_t);
  static constexpr size_t kMaxInChunk = 256;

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
