// Follows MULTI, SELECT and EXEC through one file of a log: which commands belong to a transaction?
//
// Redis cuts a log that ends inside a transaction behind the last whole command, and goes on there after the next start.
// So commands that were acknowledged may follow a transaction without EXEC. They begin with a SELECT, as all that a
// server writes after its start does. A transaction has a SELECT only where the database changes, or, as newer servers write
// it, directly behind MULTI.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "common/base/text.h"

namespace holdfast::node {

class AofTransactions {
 public:
  enum class Place {
    outside,
    begin,    // MULTI
    inside,   // to be held back until EXEC
    end,      // EXEC
    restart,  // outside: the open transaction is torn, and never ran
    again,    // MULTI in a transaction. It counts for nothing, as in Redis: one EXEC ends both
    astray,   // EXEC without MULTI
  };

  // `count`: of the command's words. `second` may be empty if the first is not SELECT.
  Place next(size_t count, std::string_view first, std::string_view second) {
    const bool begins = count == 1 && iequals(first, "MULTI");
    const bool has_begun = std::exchange(has_begun_, begins);
    if (begins) return std::exchange(open_, true) ? Place::again : Place::begin;
    if (count == 1 && iequals(first, "EXEC")) return std::exchange(open_, false) ? Place::end : Place::astray;
    if (count == 2 && iequals(first, "SELECT")) {
      const bool changes = second != database_;
      database_ = second;
      if (open_ && !changes && !has_begun) return open_ = false, Place::restart;
    }
    return open_ ? Place::inside : Place::outside;
  }
  bool open() const { return open_; }

 private:
  bool open_ = false;
  bool has_begun_ = false;  // the last command was MULTI
  std::string database_;    // as the file's last SELECT names it
};

}  // namespace holdfast::node
