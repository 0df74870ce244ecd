// What the stream commands share: reading IDs and ranges, replying entries, and propagating changes of groups.
//
// Readers return nothing after replying an error.
#pragma once

#include <optional>
#include <string_view>

#include "node/collections/stream_object.h"
#include "node/commands/support/objects.h"
#include "node/engine/call.h"

namespace holdfast::node {

inline constexpr std::string_view kInvalidStreamId = "ERR Invalid stream ID specified as stream command argument";

// Reads an ID. `missing_seq` is the sequence number of one that gives only milliseconds.
std::optional<StreamId> read_stream_id(Call& call, std::string_view text, uint64_t missing_seq = 0);

// A range, both ends included. An end is "-", "+" or an ID; "(" before an ID excludes it.
struct StreamInterval {
  StreamId first, last;
};
std::optional<StreamInterval> read_stream_interval(Call& call, std::string_view first, std::string_view last);
std::optional<StreamId> read_interval_start(Call& call, std::string_view text);

void reply_stream_id(Call& call, StreamId id);
// Replies an entry as [ID, [field, value ...]], and announces `further` elements that the caller adds.
void reply_stream_entry(Call& call, const StreamRange& entry, size_t further = 0);
// Replies the entry `id`, which must exist.
void reply_stream_entry(Call& call, const StreamObject& stream, StreamId id);
// Replies up to `most` entries (0: all) as an array. Returns how many.
size_t reply_stream_range(Call& call, StreamRange range, uint64_t most);

// Where a command finds a group that it may change. `stream` is null if it or the group does not exist.
struct GroupPlace {
  Dict::Place place;
  const StreamObject* stream = nullptr;
  const StreamGroup* group = nullptr;
  bool wrong = false;  // WRONGTYPE has been answered
};
GroupPlace find_group(Call& call, std::string_view key, std::string_view group);
// Replies the error NOGROUP, with `where` at its end.
void reply_no_group(Call& call, std::string_view key, std::string_view group, std::string_view where = {});

// Changes the stream at `place`. change(StreamObject&) returns how many changes it counts as, and so does the call.
template <class Change>
size_t edit_groups(Call& call, const Dict::Place& place, Change&& change) {
  return call.keys.change_object<StreamObject>(call.db(), place, change).changes;
}

// Returns the milliseconds from `then_ms` to `now_ms`, or 0 if `then_ms` is in the future or the difference overflows.
int64_t elapsed_ms(int64_t now_ms, int64_t then_ms);

// Returns what to claim from the reply for each delivery, so that its XCLAIM fits the AOF and the replicas.
size_t delivery_bytes(Call& call, std::string_view key, std::string_view group_name, std::string_view consumer);

// Propagate deliveries in place of the command.
void propagate_claim(Call& call, std::string_view key, std::string_view group_name, const StreamGroup& group,
                     std::string_view consumer, StreamId id, const PendingEntry& entry);
void propagate_group_id(Call& call, std::string_view key, std::string_view group_name, const StreamGroup& group);
void propagate_consumer(Call& call, std::string_view key, std::string_view group_name, std::string_view consumer);
// Makes an entry pending without an owner, as XNACK does, and propagates that. The entry may have been deleted. The
// call's first two arguments must be the key and the group.
void release_entry(Call& call, const StreamObject& stream, StreamGroup& group, StreamId id, uint64_t deliveries);
// Creates a consumer and publishes the keyspace event.
StreamConsumer& create_consumer(Call& call, std::string_view key, StreamGroup& group, std::string_view name);

}  // namespace holdfast::node
