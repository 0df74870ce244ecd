#include "common/tls/complaints.h"

#include <map>
#include <mutex>
#include <string>

#include "common/log/log.h"
#include "common/time/clock.h"

namespace holdfast::tls {

namespace {

constexpr Nanos kToldAgain = Seconds(60);
constexpr size_t kMaxRemembered = 1000;

struct Told {
  std::mutex mutex;
  std::map<std::string, Instant> when;
};

// Returns whether this has not been told for a while.
bool is_news(const std::string& what) {
  static Told told;
  const Instant now = SystemClock().now();
  const std::lock_guard lock(told.mutex);
  if (told.when.size() >= kMaxRemembered) {
    std::erase_if(told.when, [now](const auto& one) { return now - one.second >= kToldAgain; });
    if (told.when.size() >= kMaxRemembered) return false;
  }
  const auto [entry, added] = told.when.try_emplace(what, now);
  if (!added && now - entry->second < kToldAgain) return false;
  entry->second = now;
  return true;
}

}  // namespace

void complain(const std::string& peer, std::string_view problem) {
  const std::string host = peer.substr(0, peer.rfind(':'));
  if (is_news(fmt::format("{} {}", host, problem))) log::warning("TLS connection with {} failed: {}", peer, problem);
}

}  // namespace holdfast::tls
