// What the keyspace, its tables and its observers know about the request that is being executed.
//
// Handlers pass only keys to the keyspace, and the table of a collection has no link to the keyspace at all. So the
// execution unit makes the request's context current for the duration of the command, and they read it from here.
#pragma once

#include <cstddef>
#include <cstdint>
#include <utility>

namespace holdfast::node {

// The hash of the bytes at one address. A table uses it only if address, size and seed all match, so it does no harm if
// the request ends up in another table, as after SELECT or SWAPDB earlier in its pipeline.
struct KnownHash {
  const char* data = nullptr;  // null: nothing has been hashed
  size_t size = 0;
  uint64_t seed = 0;
  uint64_t hash = 0;
};

struct KnownHashes {
  KnownHash key;      // the request's first key
  KnownHash element;  // the first field or member that it names
};

struct KeyContext {
  KnownHashes hashes;
  uint64_t author = 0;    // the ID of the client if the command is a write, else 0 (CLIENT TRACKING NOLOOP)
  bool no_touch = false;  // look-ups do not record the access (CLIENT NO-TOUCH)
};

// Makes a context current while it lives. Scopes nest: for EXEC, scripts, and clients served during a long command.
class KeyScope {
 public:
  explicit KeyScope(const KeyContext& context) : outer_(std::exchange(current_, &context)) {}
  ~KeyScope() { current_ = outer_; }
  KeyScope(const KeyScope&) = delete;
  KeyScope& operator=(const KeyScope&) = delete;

  // Returns an empty context if no command is running on this thread.
  static const KeyContext& current() { return *current_; }

 private:
  static constexpr KeyContext kNone{};
  // Per thread, because the thread that decodes an RDB file fills tables too.
  static inline constinit thread_local const KeyContext* current_ = &kNone;
  const KeyContext* const outer_;
};

}  // namespace holdfast::node
