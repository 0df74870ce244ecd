// DATASET: commands on the dataset as a whole.
#include "common/base/text.h"
#include "common/handlers/connection_commands.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"

namespace holdfast::node {
namespace {

void dataset_restore(Call& call) {
  const bool detach = call.argc() == 4 && iequals(call.args[3], "DETACH");
  if (call.argc() > 3 && !detach) return call.reply.error("ERR syntax error");
  if (call.session.link != nullptr) {
    return call.reply.error(
        "ERR A restore disconnects all clients of the proxy, so its reply would be lost. Send DATASET RESTORE directly "
        "to the primary");
  }
  Node& node = call.node;
  const auto begun =
      node.persistence().restore(call.args[2], detach, [&node, id = call.session.id](const Result<>& done) {
        server::Session* session = node.server().find(id);  // the restore continues if its client leaves
        if (session == nullptr) return;
        session->answer([&](resp::Writer& reply) { done ? reply.ok() : reply.error(done.error().text); });
      });
  begun ? call.session.answer_later() : call.reply.error(begun.error().text);
}

using namespace command;  // flags

// RESTORE is not flagged as a write, so that users with +@write do not gain access to the files in `dir`.
constexpr CommandRow kDatasetSubcommands[] = {
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "7.4.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "restore",
      .arity = -3,
      .flags = kAdmin | kNoScript | kNoAsyncLoading | kNoMulti,
      .group = "server",
      .since = "7.4.0"},
     dataset_restore},
};

constexpr CommandRow kDatasetRows[] = {
    {{.name = "dataset", .arity = -2, .group = "server", .since = "7.4.0"}, nullptr, kDatasetSubcommands},
};

constexpr std::string_view kDatasetReference = R"(
dataset
  Manages the dataset as a whole
dataset|help
  Lists the subcommands
dataset|restore file [DETACH]
  Replaces the data of this primary and its replicas with an RDB file below the data directory
  O(N+M), N the present keys and M those in the file
)";

}  // namespace

void add_dataset_commands(CommandTable& table) { table.add(kDatasetRows, kDatasetReference); }

}  // namespace holdfast::node
