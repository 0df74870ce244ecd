// Parses JSON text (RFC 8259, in UTF-8) straight into a document. Any thread.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>

#include "common/base/result.h"
#include "node/json/document.h"

namespace holdfast::node::json {

// `max_depth` is at most kMaxDepth. An error names the cause and the place: "number out of range at line 1
// column 6". `source` is as for Builder::set_source().
Result<Document> parse(std::string_view text, size_t max_depth = kMaxClientDepth, uint32_t source = 0);

// Parses a text that is never in memory as a whole. `read` passes its pieces to the function that it is given.
using TakePiece = std::function<void(std::string_view)>;
Result<Document> parse_pieces(const std::function<void(const TakePiece&)>& read, size_t max_depth);

}  // namespace holdfast::node::json
