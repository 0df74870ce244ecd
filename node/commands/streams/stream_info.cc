// XINFO: describes a stream, its groups and their consumers.
#include "common/command/command_replies.h"
#include "common/handlers/connection_commands.h"
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

// The versions that added fields to XINFO STREAM.
constexpr int kReportsProducers = 0x080600;
constexpr int kReportsReleasedEntries = 0x080800;

const StreamObject* stream_of(Call& call) {
  const auto found = read_object<StreamObject>(call, call.args[2]);
  if (found.object == nullptr && !found.wrong) call.reply.error(kNoSuchKey);
  return found.object;
}

void field(Call& call, std::string_view name, uint64_t value) {
  call.reply.bulk(name);
  call.reply.integer(static_cast<int64_t>(value));
}

void field(Call& call, std::string_view name, std::optional<uint64_t> value) {
  call.reply.bulk(name);
  value ? call.reply.integer(static_cast<int64_t>(*value)) : call.reply.null();
}

void field(Call& call, std::string_view name, StreamId value) {
  call.reply.bulk(name);
  reply_stream_id(call, value);
}

std::optional<uint64_t> entries_read(const StreamGroup& group) {
  if (group.entries_read == StreamGroup::kUnknown) return std::nullopt;
  return static_cast<uint64_t>(group.entries_read);
}

// Later versions disregard ENTRIESREAD for a group that is still before the first entry.
std::optional<uint64_t> reported_lag(const Call& call, const StreamObject& stream, const StreamGroup& group) {
  constexpr int kPrefersPositionToCount = 0x080800;
  const bool all_unread = group.last_id < stream.first_id() && stream.max_deleted_id() < stream.first_id();
  if (all_unread && call.node.config().answers_as >= kPrefersPositionToCount) return uint64_t{stream.size()};
  return stream.lag(group);
}

void reply_header(Call& call, const StreamObject& stream) {
  field(call, "length", uint64_t{stream.size()});
  field(call, "radix-tree-keys", uint64_t{stream.nodes().size()});
  field(call, "radix-tree-nodes", uint64_t{stream.radix_nodes()});
  field(call, "last-generated-id", stream.last_id());
  field(call, "max-deleted-entry-id", stream.max_deleted_id());
  field(call, "entries-added", stream.entries_added());
  field(call, "recorded-first-entry-id", stream.first_id());
}

// Returns the number of fields about producers. A stream that has had producers has them in any version.
size_t producer_fields(const Call& call, const StreamObject& stream) {
  return stream.producers() != nullptr || call.node.config().answers_as >= kReportsProducers ? 6 : 0;
}

void reply_producers(Call& call, const StreamObject& stream) {
  if (producer_fields(call, stream) == 0) return;
  const StreamProducers none(call.node.config().producer_memory);
  const StreamProducers* producers = stream.producers() != nullptr ? stream.producers() : &none;
  const auto [known, entries] = producers->tracked(call.now_ms());
  field(call, "idmp-duration", static_cast<uint64_t>(producers->limits().seconds));
  field(call, "idmp-maxsize", static_cast<uint64_t>(producers->limits().entries));
  field(call, "pids-tracked", uint64_t{known});
  field(call, "iids-tracked", uint64_t{entries});
  field(call, "iids-added", producers->added());
  field(call, "iids-duplicates", producers->duplicates());
}

void reply_edge(Call& call, const StreamObject& stream, StreamRange::Order order) {
  StreamRange entry(stream, kFirstStreamId, kLastStreamId, order);
  if (entry.next()) {
    reply_stream_entry(call, entry);
  } else {
    call.reply.null();
  }
}

size_t up_to(size_t size, uint64_t most) { return most == 0 ? size : std::min<size_t>(size, most); }

void reply_consumer(Call& call, const StreamGroup& group, const StreamConsumer& consumer, uint64_t most) {
  call.reply.map(5);
  call.reply.bulk("name");
  call.reply.bulk(consumer.name);
  field(call, "seen-time", static_cast<uint64_t>(consumer.seen_ms));
  field(call, "active-time", static_cast<uint64_t>(consumer.active_ms));
  field(call, "pel-count", uint64_t{group.owned_count(consumer)});
  call.reply.bulk("pending");
  size_t left = up_to(group.owned_count(consumer), most);
  call.reply.array(left);
  group.for_each_owned(consumer, kFirstStreamId, [&](StreamId id, const PendingEntry& entry) {
    call.reply.array(3);
    reply_stream_id(call, id);
    call.reply.integer(entry.delivered_ms);
    call.reply.integer(static_cast<int64_t>(entry.deliveries));
    return --left > 0;
  });
}

void reply_group(Call& call, const StreamObject& stream, std::string_view name, const StreamGroup& group,
                 uint64_t most) {
  const bool with_released = call.node.config().answers_as >= kReportsReleasedEntries;
  call.reply.map(with_released ? 8 : 7);
  call.reply.bulk("name");
  call.reply.bulk(name);
  field(call, "last-delivered-id", group.last_id);
  field(call, "entries-read", entries_read(group));
  field(call, "lag", reported_lag(call, stream, group));
  field(call, "pel-count", uint64_t{group.pending().size()});
  if (with_released) field(call, "nacked-count", uint64_t{group.released_count()});
  call.reply.bulk("pending");
  size_t left = up_to(group.pending().size(), most);
  call.reply.array(left);
  for (auto at = group.pending().first(); left > 0; at.next(), --left) {
    call.reply.array(4);
    reply_stream_id(call, at.id());
    call.reply.bulk(group.consumer(at->consumer).name);
    call.reply.integer(at->delivered_ms);
    call.reply.integer(static_cast<int64_t>(at->deliveries));
  }
  call.reply.bulk("consumers");
  call.reply.array(group.consumer_count());
  for (const auto& [consumer_name, consumer] : group.consumers()) {
    if (!consumer->is_nobody()) reply_consumer(call, group, *consumer, most);
  }
}

void reply_full(Call& call, const StreamObject& stream, uint64_t most) {
  call.reply.map(9 + producer_fields(call, stream));
  reply_header(call, stream);
  reply_producers(call, stream);
  call.reply.bulk("entries");
  reply_stream_range(call, StreamRange(stream, kFirstStreamId, kLastStreamId), most);
  call.reply.bulk("groups");
  call.reply.array(stream.groups().size());
  for (const auto& [name, group] : stream.groups()) reply_group(call, stream, name, *group, most);
}

void xinfo_stream(Call& call) {
  constexpr int64_t kUsualEntries = 10;
  const StreamObject* stream = stream_of(call);
  if (stream == nullptr) return;
  if (call.argc() == 3) {
    call.reply.map(10 + producer_fields(call, *stream));
    reply_header(call, *stream);
    reply_producers(call, *stream);
    field(call, "groups", uint64_t{stream->groups().size()});
    call.reply.bulk("first-entry");
    reply_edge(call, *stream, StreamRange::Order::forward);
    call.reply.bulk("last-entry");
    return reply_edge(call, *stream, StreamRange::Order::backward);
  }
  const bool with_count = call.argc() == 6 && iequals(call.args[4], "COUNT");
  if (!iequals(call.args[3], "FULL") || (call.argc() != 4 && !with_count)) {
    return call.reply.error(command::wrong_subcommand_error("xinfo", call.args[1]));
  }
  int64_t count = kUsualEntries;
  if (with_count) {
    const auto given = read_integer(call, call.args[5]);
    if (!given) return;
    count = *given < 0 ? kUsualEntries : *given;
  }
  reply_full(call, *stream, static_cast<uint64_t>(count));
}

void xinfo_groups(Call& call) {
  const StreamObject* stream = stream_of(call);
  if (stream == nullptr) return;
  call.reply.array(stream->groups().size());
  for (const auto& [name, group] : stream->groups()) {
    call.reply.map(6);
    call.reply.bulk("name");
    call.reply.bulk(name);
    field(call, "consumers", uint64_t{group->consumer_count()});
    field(call, "pending", uint64_t{group->pending().size()});
    field(call, "last-delivered-id", group->last_id);
    field(call, "entries-read", entries_read(*group));
    field(call, "lag", reported_lag(call, *stream, *group));
  }
}

void xinfo_consumers(Call& call) {
  const StreamObject* stream = stream_of(call);
  if (stream == nullptr) return;
  const StreamGroup* group = stream->find_group(call.args[3]);
  if (group == nullptr) {
    return call.reply.error(
        fmt::format("NOGROUP No such consumer group '{}' for key name '{}'", call.args[3], call.args[2]));
  }
  call.reply.array(group->consumer_count());
  for (const auto& [name, consumer] : group->consumers()) {
    if (consumer->is_nobody()) continue;
    call.reply.map(4);
    call.reply.bulk("name");
    call.reply.bulk(name);
    field(call, "pending", uint64_t{group->owned_count(*consumer)});
    field(call, "idle", static_cast<uint64_t>(elapsed_ms(call.now_ms(), consumer->seen_ms)));
    const bool active = consumer->active_ms != StreamConsumer::kNever;
    call.reply.bulk("inactive");
    call.reply.integer(active ? elapsed_ms(call.now_ms(), consumer->active_ms) : StreamConsumer::kNever);
  }
}

using namespace command;  // flags

constexpr CommandRow kXinfoSubcommands[] = {
    {{.name = "consumers",
      .arity = 4,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO | kKeyAccess},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0",
      .tips = "nondeterministic_output"},
     xinfo_consumers},
    {{.name = "groups",
      .arity = 3,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO | kKeyAccess},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xinfo_groups},
    {{.name = "help",
      .arity = 2,
      .flags = kLoading | kStale,
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     server::adapted<Call, server::help_command>},
    {{.name = "stream",
      .arity = -3,
      .flags = kReadonly,
      .keys = {2, 2, 1, kKeyRO | kKeyAccess},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xinfo_stream},
};

constexpr CommandRow kStreamInfoRows[] = {
    {{.name = "xinfo", .arity = -2, .group = "stream", .since = "5.0.0"}, nullptr, kXinfoSubcommands},
};

constexpr std::string_view kStreamInfoReference = R"(
xinfo
  Inspects streams, their groups and consumers
xinfo|consumers key groupname
  Lists the consumers of a group
  O(N), N the consumers
xinfo|groups key
  Lists the groups of a stream
  O(N), N the groups
xinfo|help
  Lists the subcommands
xinfo|stream key [FULL full=([COUNT count])]
  Describes a stream; FULL shows entries, groups and consumers
  O(N), N the entries shown
)";

}  // namespace

void add_stream_info_commands(CommandTable& table) { table.add(kStreamInfoRows, kStreamInfoReference); }

}  // namespace holdfast::node
