// The commands that Redis and Valkey propagate when they migrate slots atomically (slot_records.h). Only the primary and
// the AOF may send them.
#include "node/commands/cluster/in_cluster.h"
#include "node/commands/support/arguments.h"
#include "node/engine/foreign_migrations.h"

namespace holdfast::node {

void apply_slot_record(Call& call) {
  using Deletion = ForeignMigrations::Deletion;
  if (call.origin == Origin::client) {
    return call.reply.error(
        fmt::format("ERR '{}' is accepted only from this node's primary or from the AOF", call.command.name));
  }
  const auto record = cluster::parse_slot_record(call.args);
  if (!record) return call.reply.error(kSyntaxError);
  // The later commands of a transaction or of the AOF do not finish a trim, and clients can read a slot after FLUSHSLOT.
  const bool sliced = call.origin == Origin::primary && !call.in_exec && call.command.name == "trimslots";
  if (call.node.foreign_migrations().apply(*record, sliced ? Deletion::in_slices : Deletion::immediately)) {
    call.force_propagation();
  }
  call.reply.ok();
}

namespace {

constexpr CommandRow kMigrationRecordRows[] = {
    {{.name = "trimslots",
      .arity = -5,
      .flags = command::kWrite | kRecent,
      .categories = command::kKeyspace | command::kDangerous,
      .group = "server",
      .since = "8.4.0"},
     apply_slot_record},
};

constexpr std::string_view kMigrationRecordReference = R"(
trimslots RANGES numranges:integer (start-slot:integer end-slot:integer)...
  Deletes the keys of slots that Redis has migrated; only from the primary or the AOF
  O(N), N the keys of the slots
)";

}  // namespace

void add_migration_record_commands(CommandTable& table) { table.add(kMigrationRecordRows, kMigrationRecordReference); }

}  // namespace holdfast::node
