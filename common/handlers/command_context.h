// What a command handler of common/server gets; the binaries' own contexts derive from it.
#pragma once

#include <span>
#include <string_view>

#include "common/command/command_spec.h"
#include "common/server/server.h"
#include "common/session/session.h"

namespace holdfast::server {

struct CommandContext {
  Server& server;
  Session& session;
  std::span<const std::string_view> args;  // the whole request, name first
  resp::Writer& reply;
};

// Adapts a handler of common/server to a table of a derived context.
template <class Context, void (*handler)(CommandContext&)>
void adapted(Context& context) {
  handler(context);
}

}  // namespace holdfast::server
