// The process as commands use it: shutting down, blocking on purpose, facts for INFO, CONFIG.
//
// Implemented in node/io, faked in tests. Executor thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/base/run_id.h"
#include "common/time/clock.h"

namespace holdfast::node {

struct ShutdownRequest {
  enum class Save : uint8_t { by_save_points, always, never };
  Save save = Save::by_save_points;
  bool now = false;       // do not wait for lagging replicas
  bool force = false;     // exit even if saving fails, and in spite of `safe`
  bool safe = false;      // in cluster mode, keep running while this node has slots
  bool failover = false;  // in cluster mode, hand over to a replica first, whatever the other options say
  uint64_t client = 0;    // the ID of the client that asked, or 0 for a signal

  bool forbidden(bool has_slots) const { return safe && !force && has_slots; }
};

struct ProcessFacts {
  int64_t pid = 0;
  RunId run_id;
  uint16_t tcp_port = 0;
  std::string executable, config_file;
  std::string system;             // uname: "Linux 6.1.0 x86_64"
  std::string supervised = "no";  // "no", "systemd", "upstart"
  Seconds uptime{0};
  uint64_t allocated_bytes = 0;                   // by the allocator's own account
  uint64_t active_bytes = 0, resident_bytes = 0;  // of the allocator
  uint64_t startup_bytes = 0;                     // allocated when the data set was still empty
  uint64_t rss_bytes = 0;
  uint64_t total_system_bytes = 0;
  std::string allocator;                // "jemalloc-5.3.0", "libc"
  double cpu_system = 0, cpu_user = 0;  // seconds
  double cpu_system_children = 0, cpu_user_children = 0;
  double cpu_system_main_thread = 0, cpu_user_main_thread = 0;
  std::optional<Millis> shutdown_in;  // until a shutdown stops waiting for its replicas
};

class ProcessControl {
 public:
  virtual ~ProcessControl() = default;

  // Begins to shut down. When it cannot (saving failed), `failed` is called, perhaps at once, with the error text.
  virtual void shutdown(const ShutdownRequest& request, std::function<void(std::string_view error)> failed) = 0;
  virtual bool abort_shutdown() = 0;  // false: none is in progress
  // Passes on a message of the sentinels' channel, where they reply to a primary that asks for a handover.
  virtual void heard_sentinel(std::string_view /*message*/) {}
  // Ends the process at once, without saving: the data cannot be trusted any more, and the configuration asks for this.
  virtual void panic(std::string_view why) = 0;

  virtual void block_for(Micros duration) = 0;  // DEBUG SLEEP: the executor stands still
  virtual ProcessFacts facts() const = 0;
  // Returns the bytes allocated now: exact, and cheap enough for every request.
  virtual uint64_t used_memory() const = 0;
  // Calls Blocking::end_overdue() and FlushWaits::poll() at this time, or at the earliest of those asked for.
  virtual void wake_at(Instant due) = 0;
  // Calls `work` from the event loop, after what is ready now.
  virtual void run_soon(std::function<void()> work) = 0;
  virtual void release_free_memory() = 0;                // MEMORY PURGE
  virtual std::string allocator_statistics() const = 0;  // MEMORY MALLOC-STATS
  // Returns the value of an allocator control, and then sets it to `value` if that is given (DEBUG MALLCTL). Returns
  // nullopt if there is no such control of a number.
  virtual std::optional<int64_t> allocator_control(const std::string& name, std::optional<int64_t> value) = 0;
  // Runs an allocator control that has no value, such as thread.tcache.flush (DEBUG MALLCTL-STR ... VOID). Returns
  // false if there is no such control.
  virtual bool allocator_act(const std::string& name) = 0;
  virtual int64_t unix_micros() const = 0;  // TIME, MONITOR
};

// CONFIG's subcommands. Errors are the whole text a client sees.
class ConfigControl {
 public:
  virtual ~ConfigControl() = default;
  // Returns the options with a name that matches one of the globs, each once.
  virtual std::vector<std::pair<std::string, std::string>> get(std::span<const std::string_view> globs) const = 0;
  // Sets options from name, value, name, value ...: all or none. `local_client`: on this machine
  // (enable-protected-configs local).
  virtual Result<> set(std::span<const std::string_view> pairs, bool local_client) = 0;
  // Returns whether the option's value is secret. An unknown option counts as secret, since it may be misspelt.
  virtual bool sensitive(std::string_view name) const = 0;
  virtual Result<> rewrite() = 0;
  virtual Result<> rewrite_all() = 0;  // with every option, those at their defaults too
};

}  // namespace holdfast::node
