#include "common/base/assert.h"

#include <cstdio>
#include <cstdlib>

#include "common/base/crash_cause.h"

namespace holdfast {

void assertion_failed(const char* condition, const char* file, int line) noexcept {
  char text[1024];
  std::snprintf(text, sizeof text, "assertion failed: %s at %s:%d", condition, file, line);
  std::fprintf(stderr, "holdfast: %s\n", text);
  crash_cause = text;
  std::abort();
}

}  // namespace holdfast
