// One command being executed: what a handler gets.
//
// Executor thread only; lives for the duration of the command. args[0] is the command's name as the client wrote it.
// Each command of a transaction has a Call of its own. A handler replies exactly once (later, if it calls
// Blocking::block()), and changes data through `keys` only. If data has changed, the AOF and the replicas get the
// command as it came, unless the handler says otherwise:
//   rewrite(...)       these arguments instead (a relative expiry made absolute);
//   no_propagation()   nothing (the effects were fed in another way);
//   force_propagation() even without a change (FLUSHALL of nothing; PUBLISH, to replicas only).
#pragma once

#include <array>
#include <initializer_list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/command/command_table.h"
#include "common/handlers/command_context.h"
#include "common/resp/writer.h"
#include "common/session/session.h"
#include "node/engine/effects.h"
#include "node/engine/request.h"
#include "node/keyspace/keyspace.h"
#include "node/options/notify_events.h"

namespace holdfast::node {

class CellWrites;
class Node;

struct Call : server::CommandContext {
  Call(Node& node, server::Server& server, Keyspace& keys, const Request& request)
      : CommandContext{server, request.session, request.args, request.session.reply()},
        node(node),
        keys(keys),
        request(request),
        command(request.command),
        origin(request.origin) {}

  Node& node;
  Keyspace& keys;
  const Request& request;
  const command::CommandInfo& command;  // `name` is the full one: "config|get"
  Origin origin;
  bool in_exec = false;         // one of a transaction's or a script's commands
  bool woken = false;           // the command of a client that waits for keys, run again since one has been touched
  std::string_view woken_by;    // that key
  CellWrites* cells = nullptr;  // null unless the command's writes are recorded for other sites
  bool monitored = false;       // it has been shown to the clients in MONITOR
  bool blocked = false;         // the client waits (still): no reply has been written (set by Blocking::block())

  int db() const { return session.db; }
  WallTime now() const { return keys.now(); }
  int64_t now_ms() const { return to_unix_ms(keys.now()); }
  size_t argc() const { return args.size(); }

  // Returns an effect of this command, to be pushed to Node::effects() while `argv` is still alive.
  Effect effect(std::span<const std::string_view> argv) const { return {db(), argv}; }
  Effect effect(std::initializer_list<std::string_view> argv) const { return effect(std::span(argv)); }

  // Copies `argv`, except for this command's own arguments, which may be long.
  void rewrite(std::span<const std::string_view> argv);
  void rewrite(std::initializer_list<std::string_view> argv) { rewrite(std::span(argv.begin(), argv.size())); }
  void rewrite(const std::vector<std::string>& argv) {
    const std::vector<std::string_view> words(argv.begin(), argv.end());
    rewrite(std::span(words));
  }
  void no_propagation() { propagation = Propagation::none; }
  void force_propagation(Effects::Reach reach = Effects::Reach::all) {
    propagation = Propagation::forced;
    this->reach = reach;
  }
  std::span<const std::string_view> rewritten() const { return rewritten_; }

  // Returns the request as MONITOR and the slow log may show it.
  std::vector<std::string_view> args_without_secrets() const;

  // Publishes a keyspace event about a key of the selected database. To be called after the key has changed.
  // NotifyEvents has the classes.
  void notify(uint32_t event_class, std::string_view event, std::string_view key);

  enum class Propagation : uint8_t { if_dirty, rewritten, none, forced };
  Propagation propagation = Propagation::if_dirty;
  Effects::Reach reach = Effects::Reach::all;
  // The log offset that the reply depends on, if the command knows it better than its row.
  std::optional<uint64_t> reply_dependence;
  bool error_counted = false;  // the reply is an error that has been counted
  bool ran_script = false;     // the reply is a script's, which may make up errors

 private:
  std::vector<std::string_view> rewritten_;
  std::array<char, 64> few_copied_;  // what fits of the copies
  std::unique_ptr<char[]> copied_;   // else
};

using CommandRow = command::CommandRow<Call>;

}  // namespace holdfast::node
