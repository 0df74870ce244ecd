// Makes a primary keep expired keys, hidden from commands, for as long as another site may still extend them.
#pragma once

#include <cstdint>
#include <string_view>

namespace holdfast::node {

class Entry;

class ExpiryGuard {
 public:
  virtual ~ExpiryGuard() = default;

  // Returns the Unix time from which on all expired keys are kept.
  virtual int64_t kept_from_ms() const = 0;
  // The active expiry has passed over a kept key, which seems to have expired at this time.
  virtual void passed_over(int64_t expires_ms) = 0;
  // Returns whether this expired key may be removed. If so, its removal follows immediately.
  virtual bool releases(int db, const Entry& entry) = 0;
  // An expired key is about to be removed regardless, because a write creates or deletes a key of that name.
  virtual void replacing(int db, std::string_view key) = 0;
};

}  // namespace holdfast::node
