// A Pub/Sub message that travels between sites. It is called a publication, because sites also exchange other messages.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>

namespace holdfast::node::sites {

struct Publication {
  std::string_view channel;
  std::string_view text;
  bool to_shard = false;  // It comes from SPUBLISH.
};

// Sent and dropped publications count once for each peer.
struct PublicationCounts {
  uint64_t sent = 0, dropped = 0, received = 0;

  PublicationCounts operator+(const PublicationCounts& other) const {
    return {sent + other.sent, dropped + other.dropped, received + other.received};
  }
};

// Another site's hello would make the sentinels merge two groups, and every site has its own notifications and
// invalidations.
inline bool stays_at_its_site(std::string_view channel) {
  constexpr std::array<std::string_view, 4> kPrefixes{"__sentinel__:", "__redis__:", "__keyspace@", "__keyevent@"};
  return std::ranges::any_of(kPrefixes, [&](std::string_view prefix) { return channel.starts_with(prefix); });
}

}  // namespace holdfast::node::sites
