// Receives the effects of executed commands. The sinks are the AOF, the replication stream and the commit gate.
//
// A transaction's effects arrive as MULTI, the commands, EXEC. Each sink keeps its own selected database and writes
// SELECT where it changes. Executor thread only.
#pragma once

#include <span>
#include <string_view>

namespace holdfast::node {

// A command that reproduces a change of the dataset. It does not own its arguments.
struct Effect {
  static constexpr int kNoDb = -1;  // for commands that need no SELECT (EXEC, PING)

  int db = kNoDb;
  std::span<const std::string_view> argv;
  bool expiry = false;  // It only removes what has expired, as any node with this data would.
};

class EffectSink {
 public:
  virtual ~EffectSink() = default;
  // The effect's arguments are valid only during the call.
  virtual void feed(const Effect& effect) = 0;
  // Returns false while the sink discards everything.
  virtual bool listening() const { return true; }
};

}  // namespace holdfast::node
