// A command that is to be executed, with everything that the engine knows about it.
//
// Admission, cluster redirection and the execution unit all take a Request, whether the command comes from a client,
// the primary, the AOF, a transaction or a script. It lives on the stack and does not own its arguments.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "common/command/command_table.h"
#include "common/session/session.h"
#include "node/keyspace/key_context.h"

namespace holdfast::node {

struct Call;
using CommandTable = command::CommandTable<Call>;

// The source of a command. Commands from the primary and from the AOF (`log`) are never refused, and those from the AOF
// are not propagated.
enum class Origin : uint8_t { client, primary, log };

// Returns the position of the key whose hash a request carries, or 0 if the command has no key at a fixed position.
// Where a count precedes the keys, as in EVAL, the command may still refuse that count.
inline size_t first_key_position(const command::CommandSpec& spec, std::span<const std::string_view> args) {
  using Find = command::KeyRange::Find;
  const auto first = static_cast<size_t>(spec.keys.first);
  if (spec.keys.find == Find::range) return first < args.size() ? first : 0;
  return spec.keys.find == Find::counted && first + 1 < args.size() && args[first] != "0" ? first + 1 : 0;
}

struct Request {
  // Selects the admission rules that apply.
  enum class From : uint8_t {
    client,
    queue,         // EXEC is about to run it, and has itself been admitted with the flags of all queued commands
    script,        // a running script calls it
    script_start,  // it runs a script, and is checked again with the flags that the script declares
  };

  Request(server::Session& session, std::span<const std::string_view> args, CommandTable::Entry& command, Origin origin,
          From from = From::client, const KnownHashes& hashes = {})
      : session(session),
        args(args),
        command(command),
        flags(command.spec->flags),
        origin(origin),
        from(from),
        context{hashes, command.spec->has(command::kWrite) ? session.id : 0, session.no_touch} {}

  const command::CommandSpec& spec() const { return *command.spec; }
  command::KeyPositions key_positions() const { return command::key_positions(spec(), args); }
  // Returns true if the key at first_key_position() is certainly the only one. Much cheaper than key_positions().
  bool has_one_key() const {
    const command::CommandSpec& row = spec();
    const size_t first = row.keys.find == command::KeyRange::Find::range ? first_key_position(row, args) : 0;
    if (first == 0 || row.keys2.first != 0 || row.keys2.flags != 0 || row.find_keys != nullptr) return false;
    return row.keys.last == row.keys.first || (row.keys.last == -1 && args.size() == first + 1);
  }

  server::Session& session;
  std::span<const std::string_view> args;
  CommandTable::Entry& command;
  // The flags that admission checks. They start as the row's; EXEC adds those of its commands, a script those it declares.
  uint64_t flags;
  Origin origin;
  From from;
  bool read_only = false;  // it belongs to a script that may not write
  KeyContext context;
};

}  // namespace holdfast::node
