// Decides what `holdfast backup restore` does with each archived key, and reports it. Pure.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace holdfast::sentinel::cli {

enum class OnConflict : uint8_t { keep, replace, suffix };

// What the target has under a name. Only OnConflict::suffix compares values, so otherwise every value counts as different.
enum class LiveValue : uint8_t { absent, same, different };

enum class KeyFate : uint8_t {
  create,
  replace,
  put_beside,       // It is restored under its name with the suffix.
  keep,             // The target's key stays, and the archived one is skipped.
  already_there,    // The target has the archived value, with or without the suffix.
  suffix_is_taken,  // Both names have other values, so the archived one is skipped.
  refused           // The target does not accept this value.
};

// `beside` is what the target has under the name with the suffix.
KeyFate fate_of(OnConflict conflict, LiveValue live, LiveValue beside);
bool is_written(KeyFate fate);

// Counts the keys with each fate, and remembers the first names.
class RestoreTally {
 public:
  static constexpr size_t kMostNames = 20;

  void add(KeyFate fate, int database, std::string_view key, std::string_view reason = "");
  uint64_t count(KeyFate fate) const { return rows_[static_cast<size_t>(fate)].count; }
  uint64_t written() const { return count(KeyFate::create) + count(KeyFate::replace) + count(KeyFate::put_beside); }
  uint64_t total() const;

  // These return a line for each fate that occurs. `thing` is "key" or "function library".
  std::string preview_text(std::string_view thing) const;
  std::string result_text(std::string_view thing) const;  // It also lists the names that were skipped.

 private:
  struct Row {
    uint64_t count = 0;
    std::vector<std::string> names;  // printable
  };
  std::array<Row, static_cast<size_t>(KeyFate::refused) + 1> rows_;
};

// Returns how many of the first keys, which have these sizes, are sent together. It is at least one, unless there is none.
size_t restore_batch_length(std::span<const uint64_t> sizes);

// Returns whether two DUMP payloads are the same but for their versions. Equal values may still have different payloads.
bool is_same_payload(std::string_view one, std::string_view other);

// Returns whether an error reply means that a failover or a restart is under way.
bool is_passing_refusal(std::string_view error);
// Returns whether an error reply to RESTORE concerns only that value, so that other keys may succeed.
bool is_refusal_of_value(std::string_view error);
// Returns a sentence with the remedy for the target's error reply, or "".
std::string_view remedy_for_refusal(std::string_view error);

// Fails with the remedies unless the target, which has sent this reply to INFO, can grow by this many bytes.
Result<> check_memory_room(std::string_view info, int64_t growth);
// Fails with the remedies unless this host keeps a reserve of memory after its member has grown by this many bytes. Without
// one, the kernel stalls every process for minutes before it kills the temporary node.
Result<> check_host_memory(uint64_t available, uint64_t total, int64_t member_growth);
// Returns how many keys a server has evicted between two replies to INFO, or 0 if they are from different processes.
uint64_t evictions_between(std::string_view earlier, std::string_view later);

// Returns the databases that a reply to INFO lists.
std::vector<int> databases_in(std::string_view info);
uint64_t keys_in(std::string_view info);  // of all databases

// Returns whether the key matches one of the patterns of --keys. Without patterns, every key does.
bool is_selected(std::span<const std::string> patterns, std::string_view key);
// Returns a pattern for SCAN that matches at least the selected keys.
std::string_view scan_pattern(std::span<const std::string> patterns);

}  // namespace holdfast::sentinel::cli
