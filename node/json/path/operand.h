// The values that a filter compares or passes to functions.
#pragma once

#include <cstddef>
#include <cstdint>

#include "node/json/path/budget.h"
#include "node/json/view.h"

namespace holdfast::node::json {

class Operand {
 public:
  explicit Operand(View value) : type_(Type::value), value_(value) {}
  explicit Operand(size_t count) : type_(Type::count), count_(count) {}
  // The result of a function that has none.
  static Operand nothing() { return Operand(Type::nothing); }
  // The result of a path that selects no value. It equals nothing(), but as in RedisJSON, it does not equal itself.
  static Operand missing() { return Operand(Type::missing); }

  bool is_string() const { return value_.kind() == Kind::string; }
  View value() const { return value_; }

  bool equals(const Operand& other, PathBudget& budget) const;
  // Only two numbers or two strings have an order.
  bool less(const Operand& other, PathBudget& budget) const;
  // Returns the number of characters, elements or members.
  Operand length(PathBudget& budget) const;

 private:
  enum class Type : uint8_t { missing, nothing, value, count };
  explicit Operand(Type type) : type_(type) {}

  bool is_number() const { return type_ == Type::count || value_.is_number(); }
  long double number() const;

  Type type_;
  View value_;  // null for the other types
  size_t count_ = 0;
};

}  // namespace holdfast::node::json
