#include "node/scripting/interpreter.h"

#include <fmt/format.h>

#include "common/base/assert.h"
#include "node/scripting/library/binary_struct.h"
#include "node/scripting/library/message_pack.h"
#include "node/scripting/library/os.h"
#include "node/scripting/library/values.h"

namespace holdfast::node::scripting {

using lua::Stack;
using lua::Type;

Interpreter::Interpreter(RandomSource& random, Runs runs) : random_(random), runs_(runs) {
  state_.on_tick([this] { return running() ? redis_.commands()->tick() : nullptr; });
  const bool opened = state_.protect([this](Stack stack) {
    sandbox_.emplace(state_, random_.next());
    for (const std::string_view name : RedisApi::kNames) {
      redis_.push_library(stack, name);
      if (runs_ == Runs::scripts) redis_.add_old_functions(stack);
      sandbox_->set_library(name);
    }
    json_.push_library(stack);
    sandbox_->set_library("cjson");
    push_message_pack(stack);
    sandbox_->set_library("cmsgpack");
    push_binary_struct(stack);
    sandbox_->set_library("struct");
    push_os(stack);
    sandbox_->set_library("os");
  });
  HOLDFAST_ASSERT(opened);
}

Result<int> Interpreter::compile(std::string_view source) {
  int compiled = 0;
  std::string mistake;
  const bool done = state_.protect([&](Stack stack) {
    if (state_.compile(source, runs_ == Runs::scripts ? "@user_script" : "@user_function")) {
      compiled = state_.keep();
    } else {
      mistake = stack.to_string(-1);
    }
  });
  if (!done) mistake = state_.error();
  if (!mistake.empty()) return fail("{}", mistake);
  return compiled;
}

void Interpreter::push_words(std::span<const std::string_view> words) {
  Stack stack = state_.stack();
  stack.push_table(words.size());
  for (size_t i = 0; i < words.size(); ++i) {
    stack.push(words[i]);
    stack.set_item(-2, static_cast<int>(i + 1));
  }
}

// Describes the error on top of the stack.
std::string Interpreter::describe_error() {
  Stack stack = state_.stack();
  const auto is_text = [&] { return stack.type(-1) == Type::string || stack.type(-1) == Type::number; };
  if (stack.type(-1) == Type::table) {
    stack.get_field(-1, "err");
    return is_text() ? std::string(stack.to_string(-1)) : "ERR unknown error";
  }
  if (is_text()) return fmt::format("ERR {}", stack.to_string(-1));
  if (stack.type(-1) == Type::boolean) return stack.to_boolean(-1) ? "ERR true" : "ERR false";
  return fmt::format("ERR {}", stack.type_name(-1));
}

// What a script has put into these would stay until the next run, which might find no memory to replace them.
void Interpreter::forget_words() {
  for (const char* name : {"KEYS", "ARGV"}) {
    state_.stack().push_nil();
    sandbox_->set_global(name);
  }
}

template <class Body>
Result<> Interpreter::protect_run(Commands& commands, Body body) {
  HOLDFAST_ASSERT(!running());
  redis_.begin_run(commands);
  json_.reset();
  const bool done = state_.protect([&](Stack stack) {
    sandbox_->begin_run(random_.next());
    body(stack);
  });
  redis_.end_run();
  if (!done) return fail("ERR {}", state_.error());
  return {};
}

bool Interpreter::run(const Program& program, const Request& request, Commands& commands, resp::Writer& reply) {
  const size_t begin = reply.buffer().size();
  std::string failure;
  const auto done = protect_run(commands, [&](Stack stack) {
    if (runs_ == Runs::scripts) {
      push_words(request.keys);
      sandbox_->set_global("KEYS");
      push_words(request.arguments);
      sandbox_->set_global("ARGV");
      state_.push_kept(program.compiled);
    } else {
      state_.push_kept(program.compiled);
      push_words(request.keys);
      push_words(request.arguments);
    }
    if (state_.call(runs_ == Runs::scripts ? 0 : 2, 1)) {
      write_value(stack, reply, redis_.protocol());
    } else {
      const lua::State::Place& place = state_.failed_at();
      failure = fmt::format("{} script: {}", describe_error(), program.title());
      if (place.line != 0) failure += fmt::format(", on {}:{}", place.chunk, place.line);
    }
    if (runs_ == Runs::scripts) forget_words();
  });
  if (!done && runs_ == Runs::scripts) (void)state_.protect([this](Stack) { forget_words(); });
  if (!done) failure = fmt::format("{} script: {}", done.error().text, program.title());
  if (failure.empty()) return true;
  reply.buffer().resize(begin);
  reply.error(failure + ".");
  return false;
}

Result<> Interpreter::execute(int compiled, Commands& commands) {
  std::string failure;
  const auto done = protect_run(commands, [&](Stack) {
    state_.push_kept(compiled);
    if (!state_.call(0, 0)) failure = describe_error();
  });
  if (!done) return done;
  if (!failure.empty()) return fail("{}", failure);
  return {};
}

}  // namespace holdfast::node::scripting
