// Shared by all handlers: Redis's error texts, and readers of arguments that reply with errors themselves.
//
// A reader returns nothing (or false) after it has replied; the handler then just returns.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/text.h"
#include "node/engine/call.h"
#include "node/engine/config.h"

namespace holdfast::node {

inline constexpr std::string_view kSyntaxError = "ERR syntax error";
inline constexpr std::string_view kWrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";
inline constexpr std::string_view kNotInteger = "ERR value is not an integer or out of range";
inline constexpr std::string_view kNotFloat = "ERR value is not a valid float";
inline constexpr std::string_view kNoSuchKey = "ERR no such key";
inline constexpr std::string_view kIndexOutOfRange = "ERR index out of range";
inline constexpr std::string_view kSameObject = "ERR source and destination objects are the same";

std::optional<int64_t> read_integer(Call& call, std::string_view text, std::string_view error = kNotInteger);
std::optional<int64_t> read_integer_in(Call& call, std::string_view text, int64_t low, int64_t high,
                                       std::string_view error);
// Reads an integer whose sign gives a direction or a mode, and so rejects -2^63, which cannot be negated.
std::optional<int64_t> read_negatable(Call& call, std::string_view text);
// Reads a database number for SELECT, MOVE, COPY, SWAPDB. Replies with `error` if it is not an integer.
std::optional<int> read_database(Call& call, std::string_view text, std::string_view error);

// Returns true if `entry` is null or a string; else replies with WRONGTYPE.
inline bool string_or_none(Call& call, const Entry* entry) {
  if (entry == nullptr || entry->is_string()) return true;
  call.reply.error(kWrongType);
  return false;
}

// Reads how long a blocking command waits, in seconds with a fraction; 0: for ever.
std::optional<Millis> read_timeout(Call& call, std::string_view text);

// How an expiry argument is given: relative or absolute, in seconds or milliseconds.
enum class ExpiryUnit : uint8_t { ex, px, exat, pxat };
// Reads an expiry and returns it as unix milliseconds. Refuses one that is not positive or overflows ("invalid expire
// time in 'set' command").
std::optional<int64_t> read_expiry(Call& call, std::string_view text, ExpiryUnit unit);
// Returns whether the key must be deleted at once because its expiry has passed. Always false where keys may not be
// deleted: on replicas and in a replay.
bool already_expired(Call& call, int64_t expires_ms);

// Returns the reference count for OBJECT REFCOUNT. Values have one owner here, but small integers get the count of
// Redis's shared ones, unless maxmemory makes Redis keep an idle time or a frequency for each.
int64_t reference_count(const Value& value, const NodeConfig& config);

// Returns the encoding for OBJECT ENCODING. Since 7.2 Redis has names of their own for small lists and sets of texts.
std::string_view shown_encoding(const Value& value, const NodeConfig& config);

// Returns the command that propagates a deletion: "DEL" or "UNLINK".
std::string_view delete_command(bool lazy);
inline Keyspace::Free free_mode(bool lazy) { return lazy ? Keyspace::Free::lazily : Keyspace::Free::now; }

}  // namespace holdfast::node
