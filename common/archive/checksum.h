// The checksum in the name of an archive's file: XXH3 with 64 bits, over the whole file.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

namespace holdfast::archive {

class Checksum {
 public:
  Checksum();
  ~Checksum();
  Checksum(const Checksum&) = delete;
  Checksum& operator=(const Checksum&) = delete;

  void add(std::string_view bytes);
  uint64_t value() const;

 private:
  struct State;
  std::unique_ptr<State> state_;
};

}  // namespace holdfast::archive
