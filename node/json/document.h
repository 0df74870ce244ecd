// A JSON value that owns its memory and can be edited: a key's document, or an argument of a command.
//
// A copy shares the large blocks, and an edit copies only those that it changes. An edit cannot fail, so callers check
// the limits first. It takes logarithmic time, plus the time to copy a few kilobytes per level.
#pragma once

#include <cstddef>
#include <functional>
#include <span>
#include <string>
#include <string_view>

#include "node/json/view.h"

namespace holdfast::node {
class Compaction;
}

namespace holdfast::node::json {

// The deepest nesting that clients may create, and that files and primaries may contain.
inline constexpr size_t kMaxClientDepth = 127, kMaxDepth = 128;
// No document may have a longer text, whatever proto-max-bulk-len allows.
inline constexpr size_t kMaxTextBytes = UINT32_MAX;

// The positions that lead from the root to a value. The root's location is empty.
using Location = std::span<const Position>;

class Document {
 public:
  Document() : Document(View()) {}
  explicit Document(View value);
  Document(const Document& other) : Document(other.root()) {}
  Document(Document&& other) noexcept;
  Document& operator=(Document other) noexcept;
  ~Document();

  static Document boolean(bool value);
  static Document integer(Integer value);
  static Document real(double finite);
  static Document string(std::string_view escaped);
  static Document empty(Kind container);

  View root() const { return View(bytes_.data()); }
  View at(Location location) const;

  // --- Edits. The new values and names must not lie in this document. ---
  void replace(Location location, View value);
  void insert(Location array, Position before, std::span<const View> values);
  // Appends a member, whose name the object must not have yet.
  void add(Location object, std::string_view escaped_name, View value);
  // Removes elements or members, and keeps the order of the others.
  void erase(Location container, Position first, Position count = 1);
  void append(Location string, std::string_view escaped);
  // Lets `change` edit the children at these ascending positions, and removes those for which it returns false. Unlike
  // separate edits, it rewrites each run only once.
  using ChildChange = std::function<bool(Document& child)>;
  void edit_children(Location container, std::span<const Position> positions, const ChildChange& change);

  // Frees the buffer that a document had before its edits made it large.
  void shrink_to_fit();
  // Returns the memory outside this object, in constant time.
  size_t memory_bytes() const;
  // Returns about how much memory the edits since the last call have left to copies of this document.
  size_t take_unshared_bytes();
  // Moves blocks out of sparse slabs, after skipping `offset` bytes of them. Returns true and advances `offset` if the step
  // has done enough work, and false at the end.
  bool compact(uint64_t& offset, Compaction& work);

 private:
  friend class Builder;
  explicit Document(std::string&& bytes) : bytes_(std::move(bytes)) {}

  std::string bytes_;
  size_t unshared_bytes_ = 0;
};

}  // namespace holdfast::node::json
