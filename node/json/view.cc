#include "node/json/view.h"

#include <algorithm>

#include "node/json/blocks.h"
#include "node/json/packed_header.h"
#include "node/json/text.h"

namespace holdfast::node::json {

Integer View::integer() const {
  const uint8_t first = tag_of(bytes_);
  if (first < tag::kShortString) return first;
  uint64_t word = 0;
  for (size_t at = kFixedBytes[first] - 1; at > 0; --at) word = word << 8 | load<uint8_t>(bytes_ + at);
  return first < tag::kNegative ? Integer{word} : ~Integer{word};
}

double View::real() const {
  const uint8_t first = tag_of(bytes_);
  if (first == tag::kDouble) return load<double>(bytes_ + 1);
  if (first == tag::kFloat) return load<float>(bytes_ + 1);
  if (first < tag::kDecimal) return static_cast<double>(integer());
  return static_cast<double>(decimal_digits(bytes_)) / kDecimalScales[first - tag::kDecimal];
}

std::string_view View::escaped() const {
  const uint8_t first = tag_of(bytes_);
  if (first < tag::kPositive) return {bytes_ + 1, static_cast<size_t>(first - tag::kShortString)};
  return first == tag::kString ? std::string_view(body_of(bytes_), skip(bytes_)) : long_string(bytes_).escaped();
}

size_t View::string_length() const {
  return is_pointer(bytes_) ? long_string(bytes_).unescaped_size : unescaped_size(escaped());
}

Position View::size() const {
  if (is_pointer(bytes_)) return long_container(bytes_).children.size();
  const auto header = PackedHeader::of(bytes_);
  return static_cast<Position>(header.form == tag::kShaped ? header.shape().fields() : header.number);
}

View View::at(Position position) const { return children(position)->value; }

std::optional<Child> View::find(std::string_view escaped_name) const {
  if (is_pointer(bytes_)) return long_container(bytes_).find(escaped_name);
  const char* names = is_shaped(bytes_) ? PackedHeader::of(bytes_).shape().names().data() : nullptr;
  Position position = 0;
  for (const char *at = body_of(bytes_), *end = skip(bytes_); at != end; at = skip(at), ++position) {
    const std::string_view name = names != nullptr ? take_name(names) : View(std::exchange(at, skip(at))).escaped();
    if (name == escaped_name) return Child{position, name, View(at)};
  }
  return std::nullopt;
}

size_t View::depth() const {
  if (!is_container()) return 0;
  size_t deepest = 0;
  for (const Child& child : children()) deepest = std::max(deepest, child.value.depth());
  return deepest + 1;
}

size_t View::memory_bytes() const { return encoded_size(bytes_) + block_memory(bytes_); }

// This does not read a packed container's length, which is out of date while Document rebuilds one that has outgrown it.
Children::Children(View container, Position first) : container_(container), size_(container.size()) {
  child_.position = first;
  if (done()) return;
  if (const char* bytes = container.bytes(); !is_pointer(bytes)) {
    const auto header = PackedHeader::of(bytes);
    next_ = body_of(bytes);
    for (size_t left = header.form == tag::kObject ? 2 * first : first; left > 0; --left) next_ = skip(next_);
    if (header.form == tag::kShaped) {
      names_ = header.shape().names().data();
      for (size_t left = first; left > 0; --left) take_name(names_);
    }
  }
  read();
}

Children& Children::operator++() {
  ++child_.position;
  if (!done()) read();
  return *this;
}

void Children::read() {
  if (next_ == end_) {
    const std::string_view run = long_container(container_.bytes()).children.from(child_.position);
    next_ = run.data();
    end_ = next_ + run.size();
  }
  if (names_ != nullptr) {
    child_.name = take_name(names_);
  } else if (container_.kind() == Kind::object) {
    if (end_ != nullptr) next_ += sizeof(Serial);
    child_.name = View(next_).escaped();
    next_ = skip(next_);
  }
  child_.value = View(next_);
  next_ = skip(next_);
}

}  // namespace holdfast::node::json
