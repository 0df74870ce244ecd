// Decides whether a request may be executed now: Redis's refusals in Redis's order, and the pauses. Executor thread
// only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "node/engine/request.h"
#include "node/replication/write_status.h"
#include "node/replication/write_waits.h"
#include "node/scripting/script_flags.h"

namespace holdfast::node {

class Node;

inline constexpr std::string_view kLoadingError = "LOADING Redis is loading the dataset in memory";

// What one run of a script may do. It lives as long as the run.
struct ScriptRights {
  bool read_only = false;      // EVAL_RO, FCALL_RO, or the flag no-writes
  bool allow_oom = false;      // by its flags
  bool has_written = false;    // set by script_refusal(): a script that has begun to write may go on
  bool needed_memory = false;  // set by script_refusal(): it has called a `denyoom` command
  // Cluster mode.
  bool crosses_slots = false;         // it may use keys of several slots
  std::optional<uint16_t> slot = {};  // of the keys so far
};

class Admission {
 public:
  explicit Admission(Node& node) : node_(node) {}

  // Returns whether this node accepts writes now. Memory counts as of the last Evictor::make_room().
  WriteStatus write_status() const;
  const WriteWaits& write_waits() const { return waits_; }
  // Takes a new measurement. While the disk of a primary hangs, its writes are held. Call it after a role change too.
  void set_write_waits(const WriteWaits& waits);
  void set_disk_stalls(bool stalls) { waits_.disk_stalls = stalls; }  // This alone is safe during a command.
  // Returns true if neither refusal() nor a pause can hold this request of a client back. This is the usual case, and
  // takes a few comparisons.
  bool unhindered(const Request& request) const;
  // Returns why the command is refused, or nullopt if it may run. May evict keys.
  std::optional<std::string> refusal(const Request& request);
  // Returns whether a pause holds this request back. It must then be tried again when the pause has ended.
  bool paused(const Request& request) const;
  // Returns whether the reply would have to wait for the voters.
  bool shows_uncommitted(const Request& request) const;

  // Returns why a script may not call this command, or nullopt if it may. `command` is the result of Node::look_up(),
  // which may be null; `caller` is the client that the script runs for. Counts a refusal.
  std::optional<std::string> script_refusal(ScriptRights& rights, server::Session& caller, CommandTable::Entry* command,
                                            std::span<const std::string_view> args);
  // Returns why the script that this request names may not start, or nullopt if it may, judging by the flags that it declares.
  // `read_only`: EVAL_RO, FCALL_RO.
  std::optional<std::string> refusal_to_start(Request request, const scripting::ScriptFlags& declared, bool read_only);
  // Sets the error that clients get while a script runs for long, unless the command's row has kAllowBusy. Empty if no
  // script does.
  void set_busy(std::string error) { busy_ = std::move(error); }
  const std::string& busy() const { return busy_; }

  // Returns whether clients must see this command as unknown, because of hide-types. `command` may be null.
  bool hides(const command::CommandInfo* command) const;
  // Applies hide-types to the commands that the server lists. Call it after that option or the command table has changed.
  void update_hidden_commands();

 private:
  // Return why a request is refused for these reasons, or nullopt if it is not: by what its row demands of any client;
  // by the permissions of its user; because this node takes no writes.
  std::optional<std::string> refusal_by_row(const Request& request, bool in_multi) const;
  std::optional<std::string> refusal_by_user(const Request& request, bool in_multi) const;
  std::optional<std::string> refusal_to_write(const Request& request, WriteStatus status) const;
  // Returns the error for a command that hide-types or enable-debug-command forbids, or nullopt.
  std::optional<std::string> refusal_by_option(const Request& request) const;
  // Returns the word that sends a client to this replica's primary (CLIENT CAPA redirect), or nullopt.
  std::optional<std::string> redirection(const Request& request) const;
  // Returns whether a load of the data set refuses this command of a client.
  bool needs_data(const Request& request) const;

  Node& node_;
  std::vector<command::CommandInfo*> visible_commands_;  // used only while a type is hidden
  std::string busy_;
  WriteWaits waits_;
  bool holds_for_disk_ = false;
};

}  // namespace holdfast::node
