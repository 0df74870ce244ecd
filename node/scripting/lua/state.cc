#include "node/scripting/lua/state.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "common/base/assert.h"
#include "node/scripting/lua/long_functions.h"
#include "node/scripting/lua/older_syntax.h"
#include "node/scripting/lua/processor_alarm.h"

namespace holdfast::node::lua {
namespace {

// How often the tick function is called if the system has no timer. Counting slows scripts down.
constexpr int kTickInstructions = 100'000;

constexpr size_t kMaxNameBytes = 100;  // a chunk's name may be its whole source

// The interpreter that runs on this thread. A signal handler reads it.
thread_local State* volatile running = nullptr;
thread_local State::GrowthCheck growth_check;

}  // namespace

State::State() : state_(lua_newstate(allocate, this)) {
  HOLDFAST_ASSERT(state_ != nullptr);
  luaJIT_setmode(state_, 0, LUAJIT_MODE_ENGINE | LUAJIT_MODE_OFF);
  lua_pushcfunction(state_, run_body);
  run_body_ = keep();
  lua_pushcfunction(state_, note_place);
  note_place_ = keep();
  lua_createtable(state_, 0, 1);
  lua_pushcfunction(state_, marker_collected);
  lua_setfield(state_, -2, "__gc");
  marker_ = keep();
}

State::~State() {
  most_memory_ = SIZE_MAX;
  lua_close(state_);
}

State& State::of(Stack stack) {
  void* owner = nullptr;
  lua_getallocf(stack.raw(), &owner);
  return *static_cast<State*>(owner);
}

void State::limit_memory(size_t bytes) {
  most_memory_ = bytes;
  kept_bytes_ = 0;
  free_garbage();
}

// Frees a script's garbage, so that the next script does not run out of memory because of it. Each collection also halves
// LuaJIT's buffer for new strings. What stays is not looked at again until much has been added to it.
void State::free_garbage() {
  const size_t most = most_memory_;
  if (memory_bytes_ <= std::max(most / 2, std::min(kept_bytes_ + most / 8, most - most / 16))) return;
  most_memory_ = SIZE_MAX;  // a collection may need some memory, and LuaJIT ends the process if it gets none
  for (size_t before = SIZE_MAX; memory_bytes_ > most / 2 && memory_bytes_ < before;) {
    before = memory_bytes_;
    collect_garbage();
  }
  most_memory_ = most;
  kept_bytes_ = memory_bytes_;
}

void State::on_growth(GrowthCheck check) { growth_check = std::move(check); }

// LuaJIT lets its heap double between collections, and does not collect when an allocation fails, so a script could fail
// because of garbage alone. The allocator must not collect, but it can make the next step due and unlimited.
[[gnu::noinline]] bool State::may_grow(size_t heap, size_t block) {
  if (!growth_check || depth_ == 0 || most_memory_ == SIZE_MAX) return true;
  const Room room = growth_check(std::min(heap, run_bytes_ + block), block);  // the running script's part of the heap
  lowest_bytes_ = std::min(lowest_bytes_, memory_bytes_);
  if (room == Room::none || (room == Room::scarce && heap > lowest_bytes_ * 9 / 8 + 2 * kLitter)) {
    lua_gc(state_, LUA_GCSETSTEPMUL, 0);
    lua_gc(state_, LUA_GCRESTART, 0);
    lowest_bytes_ = heap;
    collects_early_ = true;
  }
  if (room == Room::none) shortage_ = Shortage::room;
  return room != Room::none;
}

// The text is copied when it grows, and when it becomes a Lua string.
bool TextLimit::check(size_t size, size_t more) {
  State& state = State::of(stack_);
  if (size > state.most_memory_) {
    state.shortage_ = State::Shortage::most_memory;
    return true;
  }
  unchecked_ = std::min(size + more + State::kLitter, state.most_memory_);
  const size_t block = size + more + State::kLitter;
  if (!state.may_grow(state.memory_bytes_ + block, block)) stack_.fail("not enough memory");
  return false;
}

// What the script kept alive through the early collections is garbage now.
void State::end_early_collections() {
  const size_t most = std::exchange(most_memory_, SIZE_MAX);  // as in free_garbage()
  collect_garbage();
  lua_gc(state_, LUA_GCSETSTEPMUL, LUAI_GCMUL);
  most_memory_ = most;
  lowest_bytes_ = memory_bytes_;
  collects_early_ = false;
}

void State::expect_garbage() {
  settled_bytes_ = 0;
  if (sweeps_left_ > 0) begin_sweeps();
}

// LuaJIT does not say how far its collector is. So a marker is dropped, which is garbage from the start. When it has been
// collected, all older garbage has as well, but for what the collector had looked at before: that goes in a second sweep.
// If there is no marker, the next step counts that as the end of a sweep, and drops one.
void State::begin_sweeps() { sweeps_left_ = marker_there_ ? 2 : 3; }

void State::collect_step() {
  const size_t most = std::exchange(most_memory_, SIZE_MAX);  // as in free_garbage()
  if (sweeps_left_ == 0) begin_sweeps();
  // LUA_GCSTEP does as many steps at once as scripts are behind with. This makes the next function that may allocate do
  // exactly one.
  lua_gc(state_, LUA_GCRESTART, 0);
  lua_pushliteral(state_, "");
  lua_pop(state_, 1);
  if (!marker_there_) {
    // A sweep only halves the table of all strings and the buffer for new ones, so sweeps continue while they pay off.
    const bool paid_off = memory_bytes_ + memory_bytes_ / 8 + kLitter < sweep_bytes_;
    if (sweeps_left_ > 1 || !paid_off) --sweeps_left_;
    if (sweeps_left_ > 0) drop_marker();
  }
  if (sweeps_left_ == 0) {
    lua_gc(state_, LUA_GCRESTART, -1);  // the collector rests until scripts need memory
    settled_bytes_ = memory_bytes_;
  }
  most_memory_ = most;
}

void State::drop_marker() {
  lua_newuserdata(state_, 0);
  push_kept(marker_);
  lua_setmetatable(state_, -2);
  lua_pop(state_, 1);
  marker_there_ = true;
  sweep_bytes_ = memory_bytes_;
}

int State::marker_collected(lua_State* state) {
  of(Stack(state)).marker_there_ = false;
  return 0;
}

void* State::allocate(void* owner, void* block, size_t old_size, size_t new_size) {
  State& self = *static_cast<State*>(owner);
  if (new_size == 0) {
    std::free(block);
    self.memory_bytes_ -= old_size;
    return nullptr;
  }
  if (new_size > old_size) {
    const size_t heap = self.memory_bytes_ + (new_size - old_size);
    if (heap > self.most_memory_) {
      self.shortage_ = Shortage::most_memory;
      return nullptr;
    }
    if (heap / kLitter != self.memory_bytes_ / kLitter && !self.may_grow(heap, new_size)) return nullptr;
  }
  void* result = std::realloc(block, new_size);
  if (result == nullptr) return nullptr;
  self.memory_bytes_ += new_size - old_size;
  self.run_bytes_ += new_size;
  return result;
}

// Has the next instruction call on_hook(). LuaJIT permits this in a signal handler.
void State::interrupt() {
  State* self = running;
  if (self == nullptr) return;
  self->tick_due_ = 1;
  lua_sethook(self->state_, on_hook, LUA_MASKCOUNT, 1);
}

void State::await_tick() {
  if (!set_processor_alarm(kTickTime, interrupt)) lua_sethook(state_, on_hook, LUA_MASKCOUNT, kTickInstructions);
}

// Call this only while no alarm is set, because interrupt() must not meet another lua_sethook().
void State::end_tick() {
  tick_due_ = 0;
  lua_sethook(state_, nullptr, 0, 0);
}

void State::on_hook(lua_State* state, lua_Debug*) { of(Stack(state)).tick(Stack(state)); }

void State::tick(Stack stack) {
  if (ending_ == nullptr) {
    end_tick();
    if (tick_) ending_ = tick_();
    if (ending_ == nullptr) return await_tick();
    // If the script catches the error, its next instruction raises it again.
    tick_due_ = 1;
    lua_sethook(state_, on_hook, LUA_MASKCOUNT, 1);
  }
  stack.fail("%s", ending_);
}

bool State::compile(Stack stack, std::string_view source, const char* name) {
  if (source.size() > kMaxSourceBytes) {
    stack.push("the source is too long");
    return false;
  }
  std::string text;
  if (source.find('\\') != std::string_view::npos) source = text = drop_idle_backslashes(source);
  if (mentions_arg(source)) source = text = declare_arg(source);
  source = text = adapt_statements(source);
  const auto load = [&](std::string_view adapted) {
    return luaL_loadbufferx(stack.raw(), adapted.data(), adapted.size(), name, "t") == 0;
  };
  if (load(source)) return true;
  const auto divided = is_about_length(stack.to_string(-1)) ? divide_functions(source) : std::nullopt;
  if (!divided) return false;
  const bool loaded = load(*divided);
  loaded ? lua_remove(stack.raw(), -2) : stack.pop();  // the first error is the one to tell
  return loaded;
}

int State::note_place(lua_State* state) {
  Place& place = of(Stack(state)).failed_at_;
  lua_Debug frame;
  for (int level = 1; lua_getstack(state, level, &frame) != 0; ++level) {
    lua_getinfo(state, "Sl", &frame);
    if (frame.currentline <= 0) continue;
    place.chunk = std::string_view(frame.source).substr(0, kMaxNameBytes);
    place.line = frame.currentline;
    break;
  }
  return 1;
}

int State::run_body(lua_State* state) {
  const auto* wanted = static_cast<const ProtectedBody*>(lua_touserdata(state, 1));
  lua_settop(state, 0);
  wanted->run(wanted->body, Stack(state));
  return 0;
}

bool State::protect(void (*run)(void* body, Stack stack), void* body) {
  if (depth_++ == 0) {
    stack_begin_ = static_cast<const char*>(__builtin_frame_address(0));
    run_bytes_ = 0;
    outer_ = running;
    running = this;
    await_tick();
  }
  ProtectedBody wanted{run, body};
  push_kept(run_body_);
  lua_pushlightuserdata(state_, &wanted);
  const bool done = lua_pcall(state_, 1, 0, 0) == 0;
  if (!done) {
    error_ = lua_type(state_, -1) == LUA_TSTRING ? lua_tostring(state_, -1) : "unknown error";
    lua_pop(state_, 1);
  }
  if (--depth_ > 0) return done;
  running = outer_;
  if (outer_ != nullptr) outer_->await_tick();
  ending_ = nullptr;
  if (tick_due_ != 0) end_tick();
  if (collects_early_) end_early_collections();
  free_garbage();
  settled_bytes_ = std::min(settled_bytes_, memory_bytes_);
  // A collection that is about to end would miss this script's garbage, and then take it for memory that is in use.
  if (sweeps_left_ > 0 && run_bytes_ > memory_bytes_ / 4 + kLitter) begin_sweeps();
  return done;
}

bool State::call(int arguments, int results) {
  failed_at_ = {};
  const int handler = lua_gettop(state_) - arguments;
  push_kept(note_place_);
  lua_insert(state_, handler);
  const bool done = lua_pcall(state_, arguments, results, handler) == 0;
  lua_remove(state_, handler);
  return done;
}

}  // namespace holdfast::node::lua
