// The `os` library for scripts. As in Redis and Valkey, its only function is os.clock.
#pragma once

#include "node/scripting/lua/stack.h"

namespace holdfast::node::scripting {

// Pushes the library's table.
void push_os(lua::Stack stack);

}  // namespace holdfast::node::scripting
