#include "node/scripting/library/redis_api.h"

#include <algorithm>
#include <cmath>
#include <cstdio>

#include "common/base/double_format.h"
#include "common/base/text.h"
#include "common/base/version.h"
#include "node/scripting/library/digest.h"
#include "node/scripting/library/values.h"

namespace holdfast::node::scripting {
namespace {

using lua::Stack;
using lua::Type;

// Values of redis.REPL_*, which set where effects are propagated.
constexpr int kNowhere = 0, kLog = 1, kReplicas = 2, kEverywhere = 3;

// The version of Valkey whose commands Holdfast supports.
constexpr std::string_view kValkeyVersion = "9.1.0";

// Formats a number that a script passes to a command. Unlike in replies, NaN keeps its sign, and the versions with the
// shortest format drop the sign of zero.
size_t write_number(char* to, double value) {
  if (std::isnan(value)) return static_cast<size_t>(std::snprintf(to, kDoubleChars, "%g", value));
  if (value == 0 && double_format() == DoubleFormat::shortest) value = 0;
  return static_cast<size_t>(write_double(to, value) - to);
}

[[noreturn]] void raise(Stack stack, std::string_view text) {
  push_error(stack, text);
  stack.raise();
}

int make_reply(Stack stack, const char* kind) {
  if (stack.size() != 1 || stack.type(1) != Type::string) {
    push_error(stack, "ERR wrong number or type of arguments");
    return 1;
  }
  std::string_view text = stack.to_string(1);
  const bool error = std::string_view(kind) == "err";
  if (error && text.starts_with('-')) text.remove_prefix(1);
  std::string coded;
  if (error && text.find(' ') == std::string_view::npos) text = coded = "ERR " + std::string(text);
  stack.push_table(0, 1);
  stack.push(text);
  stack.set_field(-2, kind);
  return 1;
}

int error_reply(Stack stack) { return make_reply(stack, "err"); }
int status_reply(Stack stack) { return make_reply(stack, "ok"); }

int sha1_hex(Stack stack) {
  if (stack.size() != 1) raise(stack, "ERR wrong number of arguments");
  stack.push(to_hex(sha1(stack.to_string(1))));
  return 1;
}

int always_true(Stack stack) {
  stack.push(true);
  return 1;
}

// There is no debugger.
int breakpoint(Stack stack) {
  stack.push(false);
  return 1;
}
int debug(Stack) { return 0; }

// Adds fields to the table on top.
void add_numbers(Stack stack, std::initializer_list<std::pair<const char*, int>> numbers) {
  for (const auto& [name, value] : numbers) {
    stack.push(static_cast<double>(value));
    stack.set_field(-2, name);
  }
}

}  // namespace

template <int (RedisApi::*function)(Stack)>
int RedisApi::method(lua_State* state) {
  return (static_cast<RedisApi*>(lua_touserdata(state, lua_upvalueindex(1)))->*function)(Stack(state));
}

const char* RedisApi::take_words(Stack stack) {
  const int count = stack.size();
  if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
  words_.clear();
  numbers_.clear();
  for (int i = 1; i <= count; ++i) {
    const Type type = stack.type(i);
    if (type == Type::string) {
      words_.push_back(stack.to_string(i));
    } else if (type == Type::number) {
      // The pointer is set after the loop, because numbers_ may still move as it grows.
      const size_t begin = numbers_.size();
      numbers_.resize(begin + kDoubleChars);
      words_.emplace_back(nullptr, write_number(numbers_.data() + begin, stack.to_number(i)));
    } else {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
  }
  const char* number = numbers_.data();
  for (std::string_view& word : words_) {
    if (word.data() != nullptr) continue;
    word = {number, word.size()};
    number += kDoubleChars;
  }
  return nullptr;
}

int RedisApi::call(Stack stack) {
  if (const char* wrong = take_words(stack)) raise(stack, wrong);
  const std::string_view reply = commands_->call(words_, protocol_);
  push_reply(stack, reply, protocol_);
  if (reply.starts_with('-')) stack.raise();
  return 1;
}

int RedisApi::protected_call(Stack stack) {
  if (const char* wrong = take_words(stack)) {
    push_error(stack, wrong);
  } else {
    push_reply(stack, commands_->call(words_, protocol_), protocol_);
  }
  return 1;
}

int RedisApi::check_permission(Stack stack) {
  if (const char* wrong = take_words(stack)) raise(stack, wrong);
  const std::optional<bool> permitted = commands_->permits(words_);
  if (!permitted) raise(stack, "ERR Invalid command passed to redis.acl_check_cmd()");
  stack.push(*permitted);
  return 1;
}

int RedisApi::log(Stack stack) {
  const int count = stack.size();
  if (count < 2) raise(stack, "ERR redis.log() requires two arguments or more.");
  if (lua_isnumber(stack.raw(), 1) == 0) raise(stack, "ERR First argument must be a number (log level).");
  const double level = std::trunc(stack.to_number(1));
  if (!(level >= 0 && level <= 3)) raise(stack, "ERR Invalid debug level.");
  std::string text;
  for (int i = 2; i <= count; ++i) {
    if (stack.type(i) != Type::string && stack.type(i) != Type::number) continue;
    if (!text.empty()) text += ' ';
    text += stack.to_string(i);
  }
  std::ranges::replace_if(text, [](char c) { return c == '\r' || c == '\n'; }, ' ');  // It must not forge log lines.
  commands_->log(static_cast<Commands::LogLevel>(level), text);
  return 0;
}

int RedisApi::set_protocol(Stack stack) {
  if (stack.size() != 1) raise(stack, "ERR redis.setresp() requires one argument.");
  const double version = stack.to_number(1);
  if (version != 2 && version != 3) raise(stack, "ERR RESP version must be 2 or 3.");
  protocol_ = static_cast<int>(version);
  return 0;
}

int RedisApi::set_propagation(Stack stack) {
  if (stack.size() != 1) raise(stack, "ERR redis.set_repl() requires two arguments.");
  const double where = stack.to_number(1);
  if (where != kNowhere && where != kLog && where != kReplicas && where != kEverywhere) {
    raise(stack, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  }
  const int flags = static_cast<int>(where);
  if (const char* refusal = commands_->propagation_refusal(); refusal != nullptr && flags != kEverywhere)
    raise(stack, refusal);
  commands_->propagate_to((flags & kLog) != 0, (flags & kReplicas) != 0);
  return 0;
}

void RedisApi::add_methods(Stack stack, std::initializer_list<Method> methods) {
  for (const auto& [name, function] : methods) {
    lua_pushlightuserdata(stack.raw(), this);
    stack.push(function, 1);
    stack.set_field(-2, name);
  }
}

void RedisApi::push_basics(Stack stack, std::string_view name) {
  stack.push_table();
  add_methods(stack, {{"log", method<&RedisApi::log>}});
  add_numbers(stack, {{"LOG_DEBUG", 0}, {"LOG_VERBOSE", 1}, {"LOG_NOTICE", 2}, {"LOG_WARNING", 3}});
  add_numbers(stack, {{"REDIS_VERSION_NUM", reported_version_number()}});
  stack.push(reported_version());
  stack.set_field(-2, "REDIS_VERSION");
  // Scripts recognize Valkey by these fields, so only those that were written for it get them.
  if (name != kValkeyName) return;
  add_numbers(stack, {{"VALKEY_VERSION_NUM", version_number(kValkeyVersion)}});
  stack.push(kValkeyVersion);
  stack.set_field(-2, "VALKEY_VERSION");
  stack.push("valkey");
  stack.set_field(-2, "SERVER_NAME");
}

void RedisApi::push_library(Stack stack, std::string_view name) {
  push_basics(stack, name);
  add_methods(stack, {{"call", method<&RedisApi::call>},
                      {"pcall", method<&RedisApi::protected_call>},
                      {"acl_check_cmd", method<&RedisApi::check_permission>},
                      {"setresp", method<&RedisApi::set_protocol>},
                      {"set_repl", method<&RedisApi::set_propagation>},
                      {"error_reply", lua::adapted<error_reply>},
                      {"status_reply", lua::adapted<status_reply>},
                      {"sha1hex", lua::adapted<sha1_hex>}});
  add_numbers(stack, {{"REPL_NONE", kNowhere},
                      {"REPL_AOF", kLog},
                      {"REPL_SLAVE", kReplicas},
                      {"REPL_REPLICA", kReplicas},
                      {"REPL_ALL", kEverywhere}});
}

void RedisApi::add_old_functions(Stack stack) {
  add_methods(stack, {{"replicate_commands", lua::adapted<always_true>},
                      {"breakpoint", lua::adapted<breakpoint>},
                      {"debug", lua::adapted<debug>}});
}

}  // namespace holdfast::node::scripting
