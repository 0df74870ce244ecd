#include "common/memory/teardown.h"

#include <atomic>

namespace holdfast::memory {

namespace {

std::atomic<bool> teardown_has_begun{false};

}  // namespace

void begin_teardown() {
#ifndef __SANITIZE_ADDRESS__
  teardown_has_begun = true;
#endif
}

bool in_teardown() { return teardown_has_begun; }

}  // namespace holdfast::memory
