// The operator's scripts that wait and run: their order, retries and time limits, by the reference's rules:
//
//   at most 16 run and 256 are held; of more, the oldest notification that does not run is given up. Not so the scripts
//   that tell clients of a new primary: a failover of very many primaries must reach all of them
//
// and by one of our own, for the scripts that tell clients of a new primary:
//
//   they never wait for notifications, which may all hang: their mail server was on the host that died. Another 16 run.
//   The newest for a primary is the last to run: older ones are not tried again, and one that runs has 2 s to end
//
//   exit status 1, or a signal: again, up to 10 tries in all, after the retry delay and twice as long each time
//   any other status but 0, or the last try: it has failed
//   one that runs longer than the limit is killed, and tried again
//
// Pure: the driver starts, kills and reports the end of processes (sentinel/io/script_runner.h). One thread.
#pragma once

#include <cstdint>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "common/time/clock.h"

namespace holdfast::sentinel {

class ScriptQueue {
 public:
  static constexpr size_t kMaxRunning = 16;  // of each kind
  static constexpr size_t kMaxHeld = 256;
  static constexpr int kMaxTries = 10;

  struct Limits {
    Nanos retry_delay;  // before the second try
    Nanos max_runtime;
  };

  enum class Kind : uint8_t { notification, reconfiguration };

  struct Script {
    uint64_t id = 0;
    Kind kind = Kind::notification;
    std::vector<std::string> argv;  // the path first
    int tries = 0;                  // with the one that runs
    int pid = 0;                    // 0: it waits
    Instant since;                  // running: its start; waiting: the earliest moment of the next try
    bool killed = false;
    std::optional<Instant> superseded_at;  // running: the primary has changed again since
  };

  // How a try ended: `code` is an exit status, or the signal's number where `by_signal`.
  struct End {
    int code = 0;
    bool by_signal = false;
  };

  // Returns the one that was given up for it, if any; it may be the new one itself.
  std::optional<Script> add(Kind kind, std::vector<std::string> argv, Instant now);

  // The next one to start now, if any: call started() or ended() for it.
  const Script* next_to_start(Instant now) const;
  void started(uint64_t id, int pid, Instant now);
  // One that has run too long, once; null when there is none.
  const Script* next_to_kill(const Limits& limits, Instant now);
  // A try is over. Returns the script if it has failed and will not be tried again. Unknown ids are ignored.
  std::optional<Script> ended(uint64_t id, const End& end, const Limits& limits, Instant now);

  // When one of the above may have something to say next; nothing: not before the next add() or ended().
  std::optional<Instant> next_deadline(const Limits& limits) const;

  const std::list<Script>& scripts() const { return scripts_; }  // oldest first
  size_t running() const;

 private:
  size_t running(Kind kind) const;
  bool may_start(const Script& script, Instant now) const;
  std::list<Script>::iterator find(uint64_t id);

  std::list<Script> scripts_;
  uint64_t last_id_ = 0;
};

}  // namespace holdfast::sentinel
