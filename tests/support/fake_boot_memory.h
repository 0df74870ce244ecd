// A BootMemory that outlives the processes that use it. A reboot is an assignment of nullopt to `record`.
#pragma once

#include "node/replication/boot_memory.h"

namespace holdfast::test {

struct FakeBootMemory final : node::BootMemory {
  std::optional<Record> read() override { return record; }
  bool write(std::string_view text, int64_t number) override {
    record = Record{std::string(text), number};
    return true;
  }
  void set_number(int64_t number) override {
    if (record) record->number = number;
  }
  void erase() override { record.reset(); }

  std::optional<Record> record;
};

}  // namespace holdfast::test
