// A client's script or function as the engine sees it: its commands run in one unit with the command that started it,
// for the caller's user and database, and are refused by the rules for scripts. Lives as long as it runs.
#pragma once

#include <string>
#include <string_view>

#include "node/engine/admission.h"
#include "node/engine/call.h"
#include "node/engine/execution_unit.h"
#include "node/scripting/library/commands.h"
#include "node/scripting/program.h"

namespace holdfast::node {

class RunningScript final : public scripting::Commands {
 public:
  // `call`: EVAL, FCALL or one of their kin, which runs this program.
  RunningScript(Call& call, const scripting::Program& program, ScriptRights rights);
  ~RunningScript() override;

  std::string_view call(Words words, int protocol) override;
  std::optional<bool> permits(Words words) override;
  void propagate_to(bool log, bool replicas) override;
  const char* propagation_refusal() const override;
  void log(LogLevel level, std::string_view text) override;
  // From busy-reply-threshold on other clients are let in: they get BUSY, but for what may end this.
  const char* tick() override;
  // Ends it at its next tick. Requires that it has not written.
  void kill() { killed_ = true; }
  bool has_written() const { return rights_.has_written; }
  // Unlike has_written(), this is still false while its first write command is being validated.
  bool has_changed_data() const { return call_.keys.changes() != changes_at_start_; }
  // Frees a large reply of its last command, which Lua has copied by then. Does nothing during a command.
  void release_last_reply();
  // Returns what other clients get once it has run for long.
  std::string busy_error() const;

  const scripting::Program& program() const { return program_; }
  std::span<const std::string_view> command() const { return call_.args; }
  server::Session& client() const { return call_.session; }
  bool is_function() const { return call_.command.spec->has(command::kRunsFunction); }
  Instant started() const { return started_; }
  int db() const { return caller_.db; }  // the database that the script has selected

  // See ExecutionUnit.
  uint64_t reply_dependence() const { return unit_.reply_dependence(); }
  // Whether the script's reply is the error of its last command, which the statistics have already.
  bool has_counted(std::string_view reply) const { return !last_error_.empty() && reply.starts_with(last_error_); }

 private:
  std::string_view kill_command() const { return is_function() ? "FUNCTION KILL" : "SCRIPT KILL"; }

  // What the commands are run for: MONITOR calls it "lua". SELECT in a script changes nothing for the caller.
  class Caller final : public server::Session {
   public:
    explicit Caller(const server::Session& client);
    std::string remote_address() const override { return "lua"; }
  };

  Call& call_;
  const scripting::Program& program_;
  Caller caller_;
  ScriptRights rights_;
  ExecutionUnit unit_;
  const int64_t changes_at_start_ = call_.keys.changes();
  const Instant started_;
  Instant next_look_;  // at what others want
  bool slow_ = false;  // others have been let in
  bool killed_ = false;
  std::string last_error_;  // the last command's reply without its line end, if it was one
};

// A script that a full node refuses must not leave the rest of its transaction done, which may have popped the script's input.
void fail_transaction_for_memory(const Call& script, const std::string& refusal);

// Writes a line that a script or a library logs.
void log_script_line(scripting::Commands::LogLevel level, std::string_view text);

}  // namespace holdfast::node
