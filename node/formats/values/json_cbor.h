// Reads the CBOR (RFC 8949) in which RedisJSON saves documents since Redis 8.8: the items that have a JSON equivalent,
// with definite lengths, and little-endian typed arrays (RFC 8746).
#pragma once

#include <string_view>

#include "common/base/result.h"
#include "node/json/document.h"

namespace holdfast::node {

// `bytes` must be exactly one item. Time and memory are linear in its size, whatever counts it claims.
Result<json::Document> json_from_cbor(std::string_view bytes);

}  // namespace holdfast::node
