// Runs compiled Lua code among the libraries redis (or server), cjson, cmsgpack, struct and os.
//
// The node has one interpreter for scripts (script_cache.h) and one for functions (library_loader.h), whose libraries
// keep local variables between calls. Executor thread only; one program runs at a time.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/base/random.h"
#include "common/base/result.h"
#include "common/resp/writer.h"
#include "node/scripting/library/commands.h"
#include "node/scripting/library/json.h"
#include "node/scripting/library/redis_api.h"
#include "node/scripting/lua/sandbox.h"
#include "node/scripting/lua/state.h"
#include "node/scripting/program.h"

namespace holdfast::node::scripting {

class Interpreter {
 public:
  // Scripts read the globals KEYS and ARGV; functions have two parameters for them.
  enum class Runs : uint8_t { scripts, functions };

  Interpreter(RandomSource& random, Runs runs);
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;

  // Compiles `source` and returns a reference to the code, which stays until forget(). The error is the compiler's text.
  Result<int> compile(std::string_view source);
  void forget(int compiled) { state_.forget(compiled); }

  struct Request {
    std::span<const std::string_view> keys;
    std::span<const std::string_view> arguments;
  };
  // Runs the program and writes one reply. Returns false if it ended with an error. (An error that it returns as its
  // result does not count.)
  bool run(const Program& program, const Request& request, Commands& commands, resp::Writer& reply);
  // Runs code that is no program: it has no arguments, and its result is dropped. The error is "ERR ...".
  Result<> execute(int compiled, Commands& commands);
  // Returns whether code is running. Until it ends, run() and execute() must not be called.
  bool running() const { return redis_.commands() != nullptr; }

  // Returns the bytes that the interpreter has allocated.
  size_t memory_bytes() const { return state_.memory_bytes(); }
  void limit_memory(size_t bytes) { state_.limit_memory(bytes); }  // see lua::State

  // For code that adds a library.
  lua::State& state() { return state_; }
  lua::Sandbox& sandbox() { return *sandbox_; }
  RedisApi& redis() { return redis_; }

 private:
  void push_words(std::span<const std::string_view> words);
  std::string describe_error();
  void forget_words();
  // Calls `body` with what a run needs around it. Returns the text of an error that `body` has raised itself.
  template <class Body>
  Result<> protect_run(Commands& commands, Body body);

  RandomSource& random_;
  const Runs runs_;
  Json json_;
  RedisApi redis_;
  lua::State state_;
  std::optional<lua::Sandbox> sandbox_;
};

}  // namespace holdfast::node::scripting
