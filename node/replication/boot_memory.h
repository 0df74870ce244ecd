// A small record that survives the end of the process, but not a reboot. Writing it never waits for a disk.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::node {

class BootMemory {
 public:
  struct Record {
    std::string text;
    int64_t number = 0;
  };

  virtual ~BootMemory() = default;
  // Returns the last complete record of this node, which may be from an earlier process.
  virtual std::optional<Record> read() = 0;
  // Replaces the record. If this fails, or the process ends meanwhile, there is none.
  virtual bool write(std::string_view text, int64_t number) = 0;
  // Changes only the number, which costs no more than an assignment.
  virtual void set_number(int64_t number) = 0;
  virtual void erase() = 0;
};

}  // namespace holdfast::node
