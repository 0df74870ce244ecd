// How a handler describes its write to the other sites, through Call::cells. See docs/internals/sites.md.
//
// A handler names a key's cells once it is certain to write them, and before it changes them, which may be inside the callback
// of edit_object(). Only the key that was named last counts: any other key that changes is rewritten whole, as a clear
// and puts. Keys belong to the selected database.
//
// Naming an expired key that the site has kept removes it, like a look-up on a node without sites.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/time/clock.h"
#include "node/sites/cell.h"

namespace holdfast::node {

struct ListWrite;

using sites::CellType;

class CellWrites {
 public:
  using Names = std::span<const std::string_view>;

  virtual ~CellWrites() = default;

  // --- Strings and JSON documents. These replace a value of any type.
  // The key keeps its expiry.
  virtual void put_value(std::string_view key, CellType type) = 0;
  virtual void put_value(std::string_view key, CellType type, std::optional<WallTime> expiry) = 0;

  // --- Elements. These record nothing if the key has another type, because the command will then fail.
  // Every `step`th name is set, which creates a missing key.
  virtual void put(std::string_view key, CellType type, Names names, size_t step) = 0;
  void put(std::string_view key, sites::Cell cell) { put(key, cell.type, {&cell.name, 1}, 1); }
  // The elements and the key may be missing.
  virtual void remove(std::string_view key, CellType type, Names names) = 0;
  void remove(std::string_view key, sites::Cell cell) { remove(key, cell.type, {&cell.name, 1}); }
  // A missing key is created.
  virtual void edit_list(std::string_view key, const ListWrite& write) = 0;

  // --- Counters. `sum` is the handler's own result. An increment that a tally cannot express is recorded as a put of it.
  virtual void add_integer(std::string_view key, sites::Cell cell, int64_t amount, int64_t sum) = 0;
  // Returns the number that the handler must store, reply and propagate instead of `sum`, or nothing after a put.
  virtual std::optional<std::string> add_real(std::string_view key, sites::Cell cell, long double amount,
                                              long double sum) = 0;

  // --- Keys.
  virtual void clear(std::string_view key) = 0;  // The key may be missing.
  virtual void set_expiry(std::string_view key, std::optional<WallTime> expiry) = 0;
};

}  // namespace holdfast::node
