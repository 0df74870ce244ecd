// Commands on the consumer groups of a stream: XGROUP, XACK.
#include "common/command/command_replies.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

constexpr std::string_view kKeyRequired =
    "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to use the MKSTREAM option "
    "to "
    "create an empty stream automatically.";

void reply_misused(Call& call) { call.reply.error(command::wrong_subcommand_error("xgroup", call.args[1])); }

void reply_no_such_group(Call& call) {
  call.reply.error(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", call.args[3], call.args[2]));
}

struct GroupOptions {
  bool make_stream = false;
  int64_t entries_read = StreamGroup::kUnknown;
  size_t entries_read_at = 0;  // the index of that argument
};

std::optional<GroupOptions> read_options(Call& call, bool creates) {
  GroupOptions options;
  for (size_t i = 5; i < call.argc(); ++i) {
    if (creates && iequals(call.args[i], "MKSTREAM")) {
      options.make_stream = true;
    } else if (iequals(call.args[i], "ENTRIESREAD") && i + 1 < call.argc()) {
      const auto entries = read_integer(call, call.args[++i]);
      if (!entries) return std::nullopt;
      if (*entries < 0 && *entries != StreamGroup::kUnknown) {
        call.reply.error("ERR value for ENTRIESREAD must be positive or -1");
        return std::nullopt;
      }
      options.entries_read = *entries;
      options.entries_read_at = i;
    } else {
      reply_misused(call);
      return std::nullopt;
    }
  }
  return options;
}

// Reads the ID behind which a group begins to read; "$" is the stream's last one.
std::optional<StreamId> read_group_id(Call& call, const StreamObject* stream) {
  if (call.args[4] == "$") return stream == nullptr ? StreamId() : stream->last_id();
  return read_stream_id(call, call.args[4]);
}

// Finds the stream of a subcommand that needs one. `stream` is null after replying an error.
GroupPlace required_stream(Call& call, bool group_needed) {
  GroupPlace found = find_group(call, call.args[2], call.args[3]);
  if (found.wrong) return found;
  if (found.place.entry == nullptr) {
    call.reply.error(kKeyRequired);
    return found;
  }
  found.stream = static_cast<const StreamObject*>(found.place.entry->object());
  if (group_needed && found.group == nullptr) {
    reply_no_such_group(call);
    found.stream = nullptr;
  }
  return found;
}

// Returns the count to store for ENTRIESREAD, which later versions limit to the entries that were ever added. The command
// is propagated with the result, so that a replica or a restart with another redis-version stores the same.
int64_t limited_entries_read(Call& call, const GroupOptions& options, const StreamObject* stream) {
  constexpr int kLimitsEntriesRead = 0x080800;
  const uint64_t added = stream == nullptr ? 0 : stream->entries_added();
  if (call.node.config().answers_as < kLimitsEntriesRead || call.origin != Origin::client ||
      std::cmp_less_equal(options.entries_read, added)) {
    return options.entries_read;
  }
  std::vector<std::string> argv(call.args.begin(), call.args.end());
  argv[options.entries_read_at] = std::to_string(added);
  call.rewrite(argv);
  return static_cast<int64_t>(added);
}

void xgroup_create(Call& call) {
  const auto options = read_options(call, true);
  if (!options) return;
  const std::string_view key = call.args[2], name = call.args[3];
  const GroupPlace found = find_group(call, key, name);
  if (found.wrong) return;
  const auto* stream =
      found.place.entry == nullptr ? nullptr : static_cast<const StreamObject*>(found.place.entry->object());
  if (stream == nullptr && !options->make_stream) return call.reply.error(kKeyRequired);
  const auto id = read_group_id(call, stream);
  if (!id) return;
  if (found.group != nullptr) return call.reply.error("BUSYGROUP Consumer Group name already exists");
  const int64_t entries_read = limited_entries_read(call, *options, stream);
  const auto create = [&](StreamObject& changed) -> size_t {
    changed.create_group(name, *id, entries_read);
    return 1;
  };
  if (stream != nullptr) {
    edit_groups(call, found.place, create);
  } else {
    edit_object<StreamObject>(call, key, IfAbsent::create, create);
  }
  call.reply.ok();
  call.notify(kNotifyStream, "xgroup-create", key);
}

void xgroup_setid(Call& call) {
  const auto options = read_options(call, false);
  if (!options) return;
  const GroupPlace found = required_stream(call, true);
  if (found.stream == nullptr) return;
  const std::string_view text = call.args[4];
  const bool edge = text == "-" || text == "+";
  const auto id =
      edge ? std::optional(text == "-" ? kFirstStreamId : kLastStreamId) : read_group_id(call, found.stream);
  if (!id) return;
  const int64_t entries_read = limited_entries_read(call, *options, found.stream);
  edit_groups(call, found.place, [&](StreamObject& stream) {
    const auto group = stream.edit_group(call.args[3]);
    group->last_id = *id;
    group->entries_read = entries_read;
    return 1;
  });
  call.reply.ok();
  call.notify(kNotifyStream, "xgroup-setid", call.args[2]);
}

void xgroup_destroy(Call& call) {
  const GroupPlace found = required_stream(call, false);
  if (found.stream == nullptr) return;
  if (found.group == nullptr) return call.reply.integer(0);
  edit_groups(call, found.place, [&](StreamObject& stream) { return stream.erase_group(call.args[3]) ? 1 : 0; });
  call.reply.integer(1);
  call.notify(kNotifyStream, "xgroup-destroy", call.args[2]);
}

void xgroup_createconsumer(Call& call) {
  const GroupPlace found = required_stream(call, true);
  if (found.stream == nullptr) return;
  if (found.group->find_consumer(call.args[4]) != nullptr) return call.reply.integer(0);
  edit_groups(call, found.place, [&](StreamObject& stream) {
    create_consumer(call, call.args[2], *stream.edit_group(call.args[3]), call.args[4]);
    return 1;
  });
  call.reply.integer(1);
}

void xgroup_delconsumer(Call& call) {
  const GroupPlace found = required_stream(call, true);
  if (found.stream == nullptr) return;
  if (found.group->find_consumer(call.args[4]) == nullptr) return call.reply.integer(0);
  size_t pending = 0;
  edit_groups(call, found.place, [&](StreamObject& stream) {
    const auto group = stream.edit_group(call.args[3]);
    pending = group->delete_consumer(*group->find_consumer(call.args[4]));
    return 1;
  });
  call.reply.integer(static_cast<int64_t>(pending));
  call.notify(kNotifyStream, "xgroup-delconsumer", call.args[2]);
}

void xack(Call& call) {
  const GroupPlace found = find_group(call, call.args[1], call.args[2]);
  if (found.wrong) return;
  if (found.group == nullptr) return call.reply.integer(0);
  std::vector<StreamId> ids;
  for (size_t i = 3; i < call.argc(); ++i) {
    const auto id = read_stream_id(call, call.args[i]);
    if (!id) return;
    ids.push_back(*id);
  }
  const size_t acknowledged = edit_groups(call, found.place, [&](StreamObject& stream) {
    const auto group = stream.edit_group(call.args[2]);
    size_t count = 0;
    for (const StreamId id : ids) count += group->acknowledge(id) ? 1 : 0;
    return count;
  });
  call.reply.integer(static_cast<int64_t>(acknowledged));
}

using namespace command;  // flags

constexpr CommandRow kXgroupSubcommands[] = {
    {{.name = "create",
      .arity = -5,
      .flags = kWrite | kDenyOom,
      .keys = {2, 2, 1, kKeyRW | kKeyInsert},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xgroup_create},
    {{.name = "createconsumer",
      .arity = 5,
      .flags = kWrite | kDenyOom,
      .keys = {2, 2, 1, kKeyRW | kKeyInsert},
      .categories = kStream,
      .group = "stream",
      .since = "6.2.0"},
     xgroup_createconsumer},
    {{.name = "delconsumer",
      .arity = 5,
      .flags = kWrite,
      .keys = {2, 2, 1, kKeyRW | kKeyDelete},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xgroup_delconsumer},
    {{.name = "destroy",
      .arity = 4,
      .flags = kWrite,
      .keys = {2, 2, 1, kKeyRW | kKeyDelete},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xgroup_destroy},
    {{.name = "help",
      .arity = 2,
      .flags = kLoading | kStale,
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "setid",
      .arity = -5,
      .flags = kWrite,
      .keys = {2, 2, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xgroup_setid},
};

constexpr CommandRow kStreamGroupRows[] = {
    {{.name = "xack",
      .arity = -4,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xack},
    {{.name = "xgroup", .arity = -2, .group = "stream", .since = "5.0.0"}, nullptr, kXgroupSubcommands},
};

constexpr std::string_view kStreamGroupReference = R"(
xack key group id...
  Takes entries off a group's list of pending ones
  O(N), N the IDs given
xgroup
  Manages the groups of consumers
xgroup|create key groupname id=(id | new_id=$) [MKSTREAM] [ENTRIESREAD entries_read]
  Makes a group that reads from a given entry on
xgroup|createconsumer key groupname consumername
  Adds a consumer to a group
xgroup|delconsumer key groupname consumername
  Removes a consumer, and the entries pending at it
  O(N), N the entries pending at it
xgroup|destroy key groupname
  Removes a group
  O(N), N the entries pending in it
xgroup|help
  Lists the subcommands
xgroup|setid key groupname id=(id | new_id=$) [ENTRIESREAD entries_read]
  Sets the entry after which a group reads on
)";

}  // namespace

void add_stream_group_commands(CommandTable& table) { table.add(kStreamGroupRows, kStreamGroupReference); }

}  // namespace holdfast::node
