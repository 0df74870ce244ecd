// libFuzzer's entry point for site links and state records.
#include <cstddef>
#include <cstdint>

#include "tests/fuzz/fuzz_targets.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::fuzz::fuzz_sites({reinterpret_cast<const char*>(data), size});
  return 0;
}
