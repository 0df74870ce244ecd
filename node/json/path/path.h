// A JSONPath (RFC 9535 with RedisJSON's extensions) or a legacy path, and the values that it selects in a document.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "node/json/document.h"

namespace holdfast::node::json {

using OwnedLocation = boost::container::small_vector<Position, 8>;

// The selected values in the order of RFC 9535. A value may be selected more than once.
class Matches {
 public:
  size_t size() const;
  bool empty() const { return size() == 0; }
  // The view is valid until the document changes.
  View value(size_t match) const;
  // The location does not depend on the document's memory.
  OwnedLocation location(size_t match) const;
};

class Path {
 public:
  // The result may refer to `text`. An error is a clear message without a prefix such as "ERR".
  static Result<Path> parse(std::string_view text);

  bool is_legacy() const;
  bool is_root() const;
  // Returns whether the path consists only of single names and indexes.
  bool is_singular() const;
  // Returns the last segment's name, escaped, if that segment is a single name of a child.
  std::optional<std::string_view> last_name() const;

  // These fail if the path would select too many values or take too much work.
  Result<Matches> select(View root) const;
  // Selects with all segments but the last. The path must not be the root.
  Result<Matches> select_parents(View root) const;
};

// Compares as a filter's == does: numbers by value, and members in any order.
bool equal(View a, View b);

}  // namespace holdfast::node::json
