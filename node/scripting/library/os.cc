#include "node/scripting/library/os.h"

#include <chrono>

#include "common/time/clock.h"

namespace holdfast::node::scripting {
namespace {

// Returns the executor's processor time in seconds, with microsecond precision. Other threads are left out, because they
// would distort a script's measurement of itself.
int processor_seconds(lua::Stack stack) {
  stack.push(std::chrono::duration<double>(std::chrono::floor<Micros>(thread_cpu_time())).count());
  return 1;
}

}  // namespace

void push_os(lua::Stack stack) {
  stack.push_table();
  stack.push(lua::adapted<processor_seconds>);
  stack.set_field(-2, "clock");
}

}  // namespace holdfast::node::scripting
