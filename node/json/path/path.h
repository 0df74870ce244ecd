// A JSONPath (RFC 9535 with RedisJSON's extensions) or a legacy path, and the values that it selects in a document.
#pragma once

#include <boost/container/small_vector.hpp>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/base/result.h"
#include "node/json/document.h"
#include "node/json/path/syntax.h"

namespace holdfast::node::json {

using OwnedLocation = boost::container::small_vector<Position, 8>;

// The selected values in the order of RFC 9535. A value may be selected more than once.
class Matches {
 public:
  size_t size() const { return matches_.size(); }
  bool empty() const { return size() == 0; }
  // The view is valid until the document changes.
  View value(size_t match) const { return matches_[match].value; }
  // The location does not depend on the document's memory.
  OwnedLocation location(size_t match) const;

 private:
  friend class Path;
  friend class PathEvaluator;

  // Locations form a tree, so that a match takes the same memory at any depth.
  static constexpr uint32_t kNoParent = UINT32_MAX;
  struct Place {
    uint32_t parent = kNoParent;  // an index into ancestors_
    Position position = 0;
  };
  struct Match {
    View value;
    Place place;
  };

  uint32_t add_ancestor(Place place) {
    ancestors_.push_back(place);
    return static_cast<uint32_t>(ancestors_.size() - 1);
  }

  boost::container::small_vector<Match, 4> matches_;
  boost::container::small_vector<Place, kInlineSelectors> ancestors_;
};

class Path {
 public:
  // The result may refer to `text`. An error is a clear message without a prefix such as "ERR".
  static Result<Path> parse(std::string_view text);

  bool is_legacy() const { return syntax_.legacy; }
  bool is_root() const { return syntax_.selectors.empty(); }
  // Returns whether the path consists only of single names and indexes.
  bool is_singular() const { return syntax_.singular; }
  // Returns the last segment's name, escaped, if that segment is a single name of a child.
  std::optional<std::string_view> last_name() const;

  // These fail if the path would select too many values or take too much work (budget.h).
  Result<Matches> select(View root) const { return select(root, syntax_.selectors.size()); }
  // Selects with all segments but the last. The path must not be the root.
  Result<Matches> select_parents(View root) const;

 private:
  size_t last_segment() const;
  Result<Matches> select(View root, size_t selector_count) const;
  static Result<Matches> select_one(View root, Selectors selectors);

  PathSyntax syntax_;
};

// Compares as a filter's == does: numbers by value, and members in any order.
bool equal(View a, View b);

}  // namespace holdfast::node::json
