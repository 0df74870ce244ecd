// The payload of DUMP and RESTORE: one value as an RDB file holds it, then the format's version and a checksum.
//
//   type (1 byte) | the value | RDB version (2 bytes, little-endian) | CRC-64 of all before (8 bytes, little-endian)
//
// The version is 10, which Redis 7.0 restores; for a hash with an expiry on a field it is 12, or 80 in Valkey's dialect.
// For a stream with producer state it is 13 in Redis's dialect.
// Payloads come from clients, so nothing in them is trusted. Pure; safe from any thread.
#pragma once

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/collections/limits.h"
#include "node/formats/primitives/rdb_dialect.h"
#include "node/types/value.h"

namespace holdfast::node {

// If `may_allocate` is given, it is asked before memory is taken. Once it has returned false, the payload is incomplete.
using MayAllocate = std::function<bool(size_t bytes)>;
std::string dump_payload(const Value& value, bool compression, RdbDialect dialect = RdbDialect::redis,
                         const MayAllocate& may_allocate = {});
// Returns the size of the value itself in the payload: DEBUG OBJECT's serializedlength.
size_t serialized_length(const Value& value, bool compression);

enum class PayloadCheck : uint8_t { full, version_only };
// Fails with "ERR DUMP payload version or checksum are wrong" or "ERR Bad data format", as RESTORE answers. Ignores
// bytes between the value and the footer, as Redis does. Sets `rare` if servers back to Redis 7.0 may not read the payload
// as it is. Also fails once `may_allocate` has returned false; see RdbDecoder::ask_for_memory().
Result<Value> restore_payload(std::string_view payload, const EncodingLimits& limits,
                              PayloadCheck check = PayloadCheck::full, bool* rare = nullptr,
                              const MayAllocate& may_allocate = {});

// The payload of FUNCTION DUMP and RESTORE: the records of libraries as an RDB file holds them, and the same footer.
std::string function_payload(const std::vector<std::string>& codes, bool compression);
// Returns the source code of the libraries. Errors are replies for the client.
Result<std::vector<std::string>> functions_of_payload(std::string_view payload);

}  // namespace holdfast::node
