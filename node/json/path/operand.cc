#include "node/json/path/operand.h"

#include <algorithm>
#include <limits>
#include <string>

#include "node/json/text.h"

namespace holdfast::node::json {
namespace {

bool equal_strings(std::string_view a, std::string_view b, PathBudget& budget) {
  return a.size() == b.size() && budget.spend_on_bytes(a.size()) && a == b;
}

bool equal_children(View a, View b, PathBudget& budget) {
  if (a.size() != b.size()) return false;
  Children others = b.children();
  for (const Child& child : a.children()) {
    std::optional<Child> other = *others;
    ++others;
    if (!equal_strings(child.name, other->name, budget)) {
      if (!budget.spend_on_lookup(b, child.name.size())) return false;
      other = b.find(child.name);
    }
    if (!other || !budget.spend(2) || !Operand(child.value).equals(Operand(other->value), budget)) return false;
  }
  return true;
}

}  // namespace

long double Operand::number() const {
  static_assert(std::numeric_limits<long double>::digits >= 64, "Every integer and double must convert exactly.");
  if (type_ == Type::count) return count_;
  if (value_.kind() == Kind::real) return value_.real();
  const Integer integer = value_.integer();
  if (integer < 0) return static_cast<int64_t>(integer);
  return static_cast<uint64_t>(integer);
}

bool Operand::equals(const Operand& other, PathBudget& budget) const {
  if (is_number() && other.is_number()) return number() == other.number();
  if (type_ != Type::value || other.type_ != Type::value) return std::max(type_, other.type_) == Type::nothing;
  if (value_.kind() != other.value_.kind()) return false;
  if (is_string()) return equal_strings(value_.escaped(), other.value_.escaped(), budget);
  if (value_.is_container()) return equal_children(value_, other.value_, budget);
  return value_.kind() == Kind::null || value_.boolean() == other.value_.boolean();
}

bool Operand::less(const Operand& other, PathBudget& budget) const {
  if (is_number() && other.is_number()) return number() < other.number();
  if (!is_string() || !other.is_string()) return false;
  const std::string_view a = value_.escaped(), b = other.value_.escaped();
  // The bytes of UTF-8 sort in the order of their characters, but escapes do not.
  std::string scratch_a, scratch_b;
  return budget.spend_on_bytes(a.size() + b.size()) && unescape(a, scratch_a) < unescape(b, scratch_b);
}

Operand Operand::length(PathBudget& budget) const {
  if (value_.is_container()) return Operand(value_.size());
  if (!is_string() || !budget.spend_on_bytes(value_.escaped().size())) return nothing();
  const auto continuations = std::ranges::count_if(value_.escaped(), [](char c) { return (c & 0xc0) == 0x80; });
  return Operand(unescaped_size(value_.escaped()) - static_cast<size_t>(continuations));
}

}  // namespace holdfast::node::json
