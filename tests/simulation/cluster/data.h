// A simulated node's dataset: the list of all writes that it has.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>

#include "node/replication/replication_log.h"

namespace holdfast::cluster_simulation {

using Position = std::optional<HistoryPosition>;  // empty without a replication stream

// The newest write comes first, so that datasets share what they have in common.
struct Write {
  std::shared_ptr<const Write> before;
  uint64_t number = 0;
  Position position;
};

struct Data {
  std::shared_ptr<const Write> last;  // null: no data
  Position position;                  // as the files record it

  int64_t offset() const { return position ? position->offset : 0; }
  bool has(uint64_t number) const {
    for (const Write* write = last.get(); write != nullptr; write = write->before.get()) {
      if (write->number == number) return true;
    }
    return false;
  }
  void add(uint64_t number, const Position& at = std::nullopt) {
    last = std::make_shared<const Write>(Write{.before = last, .number = number, .position = at});
    position = at;
  }
};

}  // namespace holdfast::cluster_simulation
