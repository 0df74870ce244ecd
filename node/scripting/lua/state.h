// A Lua interpreter with limits on memory and time, and protected calls into it.
//
// Runs LuaJIT with its compiler off, because compiled code cannot be interrupted and needs memory that is both writable
// and executable. Executor thread only. This class is independent of commands and of what scripts can access
// (see sandbox.h).
#pragma once

#include <algorithm>
#include <chrono>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>

#include "node/scripting/lua/stack.h"

namespace holdfast::node::lua {

class State {
 public:
  static constexpr size_t kMaxSourceBytes = 16 * 1024 * 1024;

  State();
  ~State();
  State(const State&) = delete;
  State& operator=(const State&) = delete;

  Stack stack() { return Stack(state_); }
  static State& of(Stack stack);

  // Returns the bytes allocated by the interpreter, including garbage that is not collected yet.
  size_t memory_bytes() const { return memory_bytes_; }
  // Makes allocations beyond this limit fail with "not enough memory".
  void limit_memory(size_t bytes);
  // Whenever an interpreter of this thread grows by a megabyte, it asks whether the process has room for `block` more bytes.
  // If room is scarce, it collects its garbage early. If there is none, the allocation fails.
  enum class Room : uint8_t { plenty, scarce, none };
  using GrowthCheck = std::function<Room(size_t heap, size_t block)>;
  static void on_growth(GrowthCheck check);
  size_t most_memory() const { return most_memory_; }
  // Returns what the last allocation that has failed since the previous call would have exceeded.
  enum class Shortage : uint8_t { none, most_memory, room };
  Shortage take_shortage() { return std::exchange(shortage_, Shortage::none); }
  void collect_garbage() { lua_gc(state_, LUA_GCCOLLECT, 0); }
  // Returns whether a collection in small steps is under way, or would be worth it. Scripts alone collect their garbage
  // only as they need new memory, so that of a heavy one would stay until others have needed as much.
  bool wants_collection() const {
    return depth_ == 0 && (sweeps_left_ > 0 || memory_bytes_ > settled_bytes_ * 5 / 4 + kLitter);
  }
  // Returns whether memory has more than doubled since the last collection, and by a large amount.
  bool wants_fast_collection() const { return memory_bytes_ > settled_bytes_ * 2 + kMuchLitter; }
  // Asks for a collection although memory has not grown, because values that were in use have been released.
  void expect_garbage();
  // Does a step of the collection: some microseconds. Requires wants_collection().
  void collect_step();

  // Calls `tick` now and then while a script runs, about every kTickTime of processor time. If it returns a text, the
  // script ends with this error and cannot catch it; null continues the script. The text must outlive the call.
  static constexpr std::chrono::milliseconds kTickTime{5};
  void on_tick(std::function<const char*()> tick) { tick_ = std::move(tick); }

  // Raises an error if the script must end, or before the thread's own stack is exhausted. C++ functions must call this
  // regularly if a script can make them run for long, or recurse through a callback or a nested table.
  void check(Stack stack) {
    if (tick_due_ != 0) tick(stack);
    if (stack_begin_ - static_cast<const char*>(__builtin_frame_address(0)) > kMaxStackBytes) {
      stack.fail("C stack overflow");
    }
  }

  // Compiles `source` and pushes the function. On failure, pushes the error message and returns false. Accepts only
  // text, no bytecode. `name` identifies the source in error messages ("@user_script").
  bool compile(std::string_view source, const char* name) { return compile(stack(), source, name); }
  static bool compile(Stack stack, std::string_view source, const char* name);

  // Runs `body(Stack)` and restores the stack. Returns false if `body` raised an error; error() then returns its text.
  // Creating a Lua value raises one when memory runs out, so do that only inside `body`.
  template <class Body>
  bool protect(Body body) {
    return protect([](void* of, Stack stack) { (*static_cast<Body*>(of))(stack); }, &body);
  }
  const std::string& error() const { return error_; }

  // Calls the function that lies below its `arguments` on the stack, and replaces them all with `results` values. On
  // failure, replaces them with the error and returns false.
  bool call(int arguments, int results);
  // Where the last call() failed: chunk name and line of the innermost script function. Line 0 if unknown.
  struct Place {
    std::string chunk;
    int line = 0;
  };
  const Place& failed_at() const { return failed_at_; }

  // Pops the value on top and stores it where scripts cannot reach it. Returns the reference for push_kept().
  int keep() { return luaL_ref(state_, LUA_REGISTRYINDEX); }
  void push_kept(int reference) { lua_rawgeti(state_, LUA_REGISTRYINDEX, reference); }
  void forget(int reference) { luaL_unref(state_, LUA_REGISTRYINDEX, reference); }

 private:
  friend class TextLimit;

  struct ProtectedBody {
    void (*run)(void* body, Stack stack);
    void* body;
  };
  bool protect(void (*run)(void* body, Stack stack), void* body);
  static int run_body(lua_State* state);
  static void* allocate(void* owner, void* block, size_t old_size, size_t new_size);
  static void interrupt();
  static void on_hook(lua_State* state, lua_Debug* where);
  void tick(Stack stack);
  void await_tick();
  void end_tick();
  bool may_grow(size_t heap, size_t block);
  void end_early_collections();
  void free_garbage();
  void begin_sweeps();
  void drop_marker();
  static int marker_collected(lua_State* state);
  static int note_place(lua_State* state);

  // Limits the use of the thread's own stack, which has 8 MB by default.
  static constexpr ptrdiff_t kMaxStackBytes = 1024 * 1024;

  static constexpr size_t kLitter = 1024 * 1024;  // not worth a collection
  static constexpr size_t kMuchLitter = 16 * kLitter;

  size_t memory_bytes_ = 0;
  size_t most_memory_ = size_t{1} << 30;
  size_t kept_bytes_ = 0;     // after the last collection of free_garbage()
  size_t settled_bytes_ = 0;  // after the last collection in small steps
  int sweeps_left_ = 0;       // of the present one
  size_t sweep_bytes_ = 0;    // when its present sweep began
  size_t run_bytes_ = 0;      // allocated since the outermost protect() began, including what has been freed again
  size_t lowest_bytes_ = 0;   // at a growth check, since the last early collection
  bool collects_early_ = false;
  Shortage shortage_ = Shortage::none;
  bool marker_there_ = false;
  lua_State* state_;
  int run_body_, note_place_, marker_;  // keep()
  std::function<const char*()> tick_;
  volatile sig_atomic_t tick_due_ = 0;
  const char* ending_ = nullptr;  // the error that the running script cannot catch
  Place failed_at_;
  std::string error_;
  int depth_ = 0;                      // of nested protect() calls
  const char* stack_begin_ = nullptr;  // the thread's stack position in the outermost protect()
  State* outer_ = nullptr;             // the interpreter that runs on this thread until that ends
};

// Applies an interpreter's limits to text that a C++ function builds outside of its memory. A small table can refer to the
// same value thousands of times.
class TextLimit {
 public:
  explicit TextLimit(Stack stack)
      : stack_(stack), unchecked_(std::min(State::kLitter, State::of(stack).most_memory())) {}
  // Returns whether the text has exceeded most_memory(). Raises an error if the process has no room for `more` bytes.
  bool is_exceeded(size_t size, size_t more = 0) { return size + more > unchecked_ && check(size, more); }

 private:
  bool check(size_t size, size_t more);

  Stack stack_;
  size_t unchecked_;
};

}  // namespace holdfast::node::lua
