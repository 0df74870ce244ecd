// Lets a process that is about to exit leave its large structures to the kernel. Freeing a dataset key by key takes
// seconds, during which the process would keep its locks.
#pragma once

namespace holdfast::memory {

// Has no effect under AddressSanitizer, which checks for leaks at exit.
void begin_teardown();
// Returns whether destructors may skip freeing memory.
bool in_teardown();

}  // namespace holdfast::memory
