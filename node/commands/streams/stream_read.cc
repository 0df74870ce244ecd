// XREAD and XREADGROUP: read new entries of several streams, and may wait for them.
#include <algorithm>

#include "common/base/text.h"
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/support/arguments.h"
#include "node/engine/blocking.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

constexpr std::string_view kInGroupRead = " in XREADGROUP with GROUP option";
// The versions that changed how XREADGROUP answers.
constexpr int kTellsWhyGroupsEnd = 0x070200;
constexpr int kVainReadsCreateConsumers = 0x070200;

struct ReadRequest {
  bool of_group = false;
  std::string_view group, consumer;
  bool no_ack = false;
  std::optional<Millis> block;
  std::optional<int64_t> claim_idle_ms;  // CLAIM: first entries that are pending for so long, whoever has them
  uint64_t count = 0;                    // 0: all
  size_t first_key = 0;                  // argument
  size_t streams = 0;
  std::string_view key(const Call& call, size_t i) const { return call.args[first_key + i]; }
  std::string_view position(const Call& call, size_t i) const { return call.args[first_key + streams + i]; }
};

// Where to begin reading a stream.
struct Position {
  StreamId after;
  bool new_entries = false;  // ">", or the last ID there can be
};

std::optional<Millis> read_block_time(Call& call, std::string_view text) {
  const auto milliseconds = read_integer(call, text, "ERR timeout is not an integer or out of range");
  if (!milliseconds) return std::nullopt;
  if (*milliseconds < 0) {
    call.reply.error("ERR timeout is negative");
    return std::nullopt;
  }
  if (*milliseconds > std::numeric_limits<int64_t>::max() - call.now_ms()) {
    call.reply.error("ERR timeout is out of range");
    return std::nullopt;
  }
  return Millis(*milliseconds);
}

std::string unbalanced(const Call& call, bool of_group) {
  const int version = call.node.config().answers_as;
  if (version < 0x070200) {
    return "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be specified.";
  }
  const std::string_view ids = of_group ? "an ID or '>'" : version < 0x080000 ? "an ID or '$'" : "an ID, '+', or '$'";
  return fmt::format("ERR Unbalanced '{}' list of streams: for each stream key {} must be specified.",
                     call.command.name, ids);
}

std::optional<ReadRequest> read_request(Call& call, bool of_group) {
  const auto refuse = [&](std::string_view error) {
    call.reply.error(error);
    return std::nullopt;
  };
  ReadRequest request{.of_group = of_group};
  bool group_given = false;
  for (size_t i = 1; i < call.argc() && request.first_key == 0; ++i) {
    const std::string_view word = call.args[i];
    const size_t left = call.argc() - i - 1;
    if (iequals(word, "BLOCK") && left > 0) {
      request.block = read_block_time(call, call.args[++i]);
      if (!request.block) return std::nullopt;
    } else if (iequals(word, "COUNT") && left > 0) {
      const auto count = read_integer(call, call.args[++i]);
      if (!count) return std::nullopt;
      request.count = static_cast<uint64_t>(std::max<int64_t>(*count, 0));
    } else if (iequals(word, "CLAIM") && left > 0) {
      if (!of_group) return refuse("ERR The CLAIM option is only supported by XREADGROUP. You called XREAD instead.");
      request.claim_idle_ms = read_integer(call, call.args[++i], "ERR min-idle-time is not an integer or out of range");
      if (!request.claim_idle_ms) return std::nullopt;
      if (*request.claim_idle_ms < 0) return refuse("ERR min-idle-time must be a positive integer");
    } else if (iequals(word, "STREAMS") && left > 0) {
      if (left % 2 != 0) {
        return refuse(unbalanced(call, of_group));
      }
      request.first_key = i + 1;
      request.streams = left / 2;
    } else if (iequals(word, "GROUP") && left >= 2) {
      if (!of_group) return refuse("ERR The GROUP option is only supported by XREADGROUP. You called XREAD instead.");
      request.group = call.args[++i];
      request.consumer = call.args[++i];
      group_given = true;
    } else if (iequals(word, "NOACK")) {
      if (!of_group) return refuse("ERR The NOACK option is only supported by XREADGROUP. You called XREAD instead.");
      request.no_ack = true;
    } else {
      return refuse(kSyntaxError);
    }
  }
  if (request.first_key == 0) return refuse(kSyntaxError);
  if (of_group && !group_given) return refuse("ERR Missing GROUP option for XREADGROUP");
  return request;
}

// Reads where stream number `i` is to be read from. Returns nothing after replying an error.
std::optional<Position> read_position(Call& call, const ReadRequest& request, size_t i) {
  const std::string_view key = request.key(call, i);
  const auto found = typed<StreamObject>(call, call.keys.read(call.db(), key));
  if (found.wrong) return std::nullopt;
  if (request.of_group && (found.object == nullptr || found.object->find_group(request.group) == nullptr)) {
    reply_no_group(call, key, request.group, kInGroupRead);
    return std::nullopt;
  }
  const std::string_view text = request.position(call, i);
  if (text == "$") {
    if (request.of_group) {
      call.reply.error(
          "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
          "specifying a proper ID, or use the > ID to get new messages. The $ ID would just return an empty result "
          "set.");
      return std::nullopt;
    }
    return Position{found.object == nullptr ? StreamId() : found.object->last_id()};
  }
  if (text == "+") {
    if (request.of_group) {
      call.reply.error(
          "ERR The + ID is meaningless in the context of XREADGROUP: you want to read the history of this consumer by "
          "specifying a proper ID, or use the > ID to get new messages. The + ID would just return an empty result "
          "set.");
      return std::nullopt;
    }
    if (found.object == nullptr) return Position{};
    // The last entry is the only one behind the ID before its own.
    return Position{found.object->size() == 0 ? found.object->last_id() : *found.object->last_live_id().previous()};
  }
  if (text == ">") {
    if (!request.of_group) {
      call.reply.error(
          "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> <consumer> option.");
      return std::nullopt;
    }
    return Position{.new_entries = true};
  }
  const auto id = read_stream_id(call, text);
  if (!id) return std::nullopt;
  return Position{.after = *id, .new_entries = request.of_group && *id == kLastStreamId};
}

// Writes the streams of the reply: a map from keys to entries, in RESP2 an array of pairs. Writes nothing if there is
// none.
class StreamsReply {
 public:
  explicit StreamsReply(Call& call) : call_(call), mark_(call.reply.begin_deferred()) {}
  void begin(std::string_view key) {
    if (call_.reply.protocol() != 3) call_.reply.array(2);
    call_.reply.bulk(key);
    ++count_;
  }
  // Returns false if there was none.
  bool end() {
    if (count_ == 0) return false;
    if (call_.reply.protocol() == 3) {
      call_.reply.end_deferred_map(mark_, count_);
    } else {
      call_.reply.end_deferred_array(mark_, count_);
    }
    return true;
  }
  bool empty() const { return count_ == 0; }

 private:
  Call& call_;
  size_t mark_;
  size_t count_ = 0;
};

// Claims the memory for delivering the entry whose reply begins at `entry_begin`, and returns whether there is enough. If
// not, the consumer gets the earlier entries, as with COUNT, or an error if there are none.
bool claim_delivery(Call& call, size_t bytes, size_t entry_begin, bool has_earlier) {
  if (call.reply.claim(bytes) && !call.reply.refused()) return true;
  if (has_earlier) call.reply.take_back(entry_begin);
  return false;
}

// Replies with the consumer's pending entries after `after`, and counts them as delivered once more. Returns whether any was.
bool reply_history(Call& call, const ReadRequest& request, std::string_view key, const StreamObject& stream,
                   StreamGroup& group, StreamConsumer& consumer, StreamId after) {
  const size_t entry_bytes = delivery_bytes(call, key, request.group, consumer.name);
  const size_t mark = call.reply.begin_deferred();
  size_t count = 0;
  bool redelivered = false;
  const auto start = after.next();
  if (start) {
    group.for_each_owned(consumer, *start, [&](StreamId id, const PendingEntry& known) {
      StreamRange entry(stream, id, id);
      if (entry.next()) {
        const size_t entry_begin = call.reply.buffer().size();
        reply_stream_entry(call, entry);
        if (!claim_delivery(call, entry_bytes, entry_begin, count > 0)) return false;
        const PendingEntry again{.delivered_ms = call.now_ms(),
                                 .deliveries = std::min(known.deliveries + 1, PendingEntry::kMaxDeliveries)};
        group.redeliver(id, again.delivered_ms, again.deliveries);
        propagate_claim(call, key, request.group, group, consumer.name, id, again);
        redelivered = true;
      } else {
        call.reply.array(2);
        reply_stream_id(call, id);
        call.reply.null_array();
      }
      return ++count != request.count;
    });
  }
  call.reply.end_deferred_array(mark, count);
  return redelivered;
}

// Returns what CLAIM takes: the entries that have been pending for long enough, the longest first.
std::vector<StreamId> idle_entries(Call& call, const ReadRequest& request, const Dict::Place& place,
                                   const StreamGroup& group) {
  if (!request.claim_idle_ms) return {};
  // An entry that was delivered in the future, by another clock, has been idle for 0 ms.
  const int64_t until_ms = *request.claim_idle_ms == 0 ? INT64_MAX : call.now_ms() - *request.claim_idle_ms;
  const auto earliest_ms = group.earliest_delivery_ms();
  if (!earliest_ms || *earliest_ms > until_ms) return {};
  std::vector<StreamId> ids;
  edit_groups(call, place, [&](StreamObject& stream) {  // the search maintains the group's index
    const auto exists = [&](StreamId id) { return stream.contains(id); };
    ids = stream.edit_group(request.group)->delivered_until(until_ms, request.count, exists);
    return size_t{0};
  });
  return ids;
}

// Replies pending entries, each with how long it was idle and how often it had been delivered, and gives them to the
// consumer.
void claim_idle(Call& call, const ReadRequest& request, std::string_view key, const StreamObject& stream,
                StreamGroup& group, StreamConsumer& consumer, const std::vector<StreamId>& ids) {
  for (const StreamId id : ids) {
    const PendingEntry known = *group.pending().find(id);
    StreamRange entry(stream, id, id);
    entry.next();
    reply_stream_entry(call, entry, 2);
    call.reply.integer(elapsed_ms(call.now_ms(), known.delivered_ms));
    call.reply.integer(static_cast<int64_t>(known.deliveries));
    const uint64_t deliveries = std::min(known.deliveries + 1, PendingEntry::kMaxDeliveries);
    group.assign(id, consumer, call.now_ms(), deliveries);
    propagate_claim(call, key, request.group, group, consumer.name, id,
                    {.delivered_ms = call.now_ms(), .deliveries = deliveries});
  }
}

void deliver(Call& call, const ReadRequest& request, std::string_view key, const StreamObject& stream,
             StreamGroup& group, StreamConsumer& consumer, const std::vector<StreamId>& idle) {
  const size_t entry_bytes = request.no_ack ? 0 : delivery_bytes(call, key, request.group, consumer.name);
  const size_t mark = call.reply.begin_deferred();
  const int64_t now_ms = call.now_ms();
  claim_idle(call, request, key, stream, group, consumer, idle);
  size_t count = idle.size();
  const auto first_new = group.last_id.next();  // CLAIM also serves a group that is at the last possible ID
  StreamRange range(stream, first_new.value_or(kLastStreamId), kLastStreamId);
  while (first_new && (request.count == 0 || count < request.count) && range.next()) {
    const size_t entry_begin = call.reply.buffer().size();
    reply_stream_entry(call, range, request.claim_idle_ms ? size_t{2} : size_t{0});
    if (request.claim_idle_ms) {
      call.reply.integer(0);
      call.reply.integer(0);
    }
    if (!claim_delivery(call, entry_bytes, entry_begin, count > idle.size())) break;
    ++count;
    stream.advance(group, range.id());
    if (request.no_ack) continue;
    group.assign(range.id(), consumer, now_ms, 1);
    propagate_claim(call, key, request.group, group, consumer.name, range.id(),
                    {.delivered_ms = now_ms, .deliveries = 1});
  }
  call.reply.end_deferred_array(mark, count);
  if (count > 0) consumer.active_ms = now_ms;
  if (count > idle.size()) propagate_group_id(call, key, request.group, group);  // XCLAIM does not carry ENTRIESREAD
}

// Replies why a client that waits in a group cannot read there any more.
void reply_group_gone(Call& call, const ReadRequest& request, std::string_view key, const Entry* entry) {
  const bool is_stream = entry != nullptr && entry->type() == ValueType::stream;
  if (call.node.config().answers_as >= kTellsWhyGroupsEnd) {
    if (entry != nullptr && !is_stream) return call.reply.error(kWrongType);
    return reply_no_group(call, key, request.group, kInGroupRead);
  }
  call.reply.error(is_stream ? "NOGROUP the consumer group this client was blocked on no longer exists"
                             : "UNBLOCKED the stream key no longer exists");
}

// Notes that the consumer has asked for new entries and got none.
void note_vain_read(Call& call, const ReadRequest& request, std::string_view key, const Dict::Place& place) {
  const auto& known = static_cast<const StreamObject&>(*place.entry->object());
  const bool fresh = known.find_group(request.group)->find_consumer(request.consumer) == nullptr;
  if (fresh && call.node.config().answers_as < kVainReadsCreateConsumers) return;
  edit_groups(call, place, [&](StreamObject& stream) {
    const auto group = stream.edit_group(request.group);
    if (fresh) {
      create_consumer(call, key, *group, request.consumer);
      propagate_consumer(call, key, request.group, request.consumer);
    } else {
      group->find_consumer(request.consumer)->seen_ms = call.now_ms();
    }
    return size_t{fresh};
  });
}

// Replies the entries of stream number `i` of XREADGROUP, if there are any. Returns false after replying an error.
bool read_group_stream(Call& call, const ReadRequest& request, size_t i, const Position& position,
                       StreamsReply& reply) {
  const std::string_view key = request.key(call, i);
  const Dict::Place place = call.keys.find_place(call.db(), key);
  const bool is_stream = place.entry != nullptr && place.entry->type() == ValueType::stream;
  const auto* stream_there = is_stream ? static_cast<const StreamObject*>(place.entry->object()) : nullptr;
  const StreamGroup* found = is_stream ? stream_there->find_group(request.group) : nullptr;
  if (found == nullptr) {  // it was there when the client began to wait
    reply_group_gone(call, request, key, place.entry);
    return false;
  }
  const StreamObject& known = *stream_there;
  const std::vector<StreamId> idle =
      position.new_entries ? idle_entries(call, request, place, *found) : std::vector<StreamId>();
  if (position.new_entries && idle.empty() && (known.size() == 0 || known.last_live_id() <= found->last_id)) {
    note_vain_read(call, request, key, place);
    return true;
  }
  edit_groups(call, place, [&](StreamObject& stream) {
    const auto group = stream.edit_group(request.group);
    StreamConsumer* consumer = group->find_consumer(request.consumer);
    const bool fresh = consumer == nullptr;
    if (fresh) {
      consumer = &create_consumer(call, key, *group, request.consumer);
      // Otherwise the XCLAIM of a delivery creates the consumer on replicas.
      if (request.no_ack || !position.new_entries) propagate_consumer(call, key, request.group, request.consumer);
    }
    consumer->seen_ms = call.now_ms();
    reply.begin(key);
    if (position.new_entries) deliver(call, request, key, stream, *group, *consumer, idle);
    const bool delivered =
        position.new_entries || reply_history(call, request, key, stream, *group, *consumer, position.after);
    return size_t{delivered} + size_t{fresh};
  });
  return true;
}

void read_stream(Call& call, const ReadRequest& request, size_t i, const Position& position, StreamsReply& reply) {
  const Entry* entry = call.keys.find(call.db(), request.key(call, i));
  if (entry == nullptr || entry->type() != ValueType::stream) return;
  const auto& stream = static_cast<const StreamObject&>(*entry->object());
  if (stream.size() == 0 || stream.last_live_id() <= position.after) return;
  reply.begin(request.key(call, i));
  reply_stream_range(call, StreamRange(stream, *position.after.next(), kLastStreamId), request.count);
}

// Returns the least time that it takes until CLAIM finds an entry in one of the streams; nothing if none is claimable.
std::optional<Millis> until_idle(Call& call, const ReadRequest& request) {
  std::optional<Millis> wait;
  for (size_t i = 0; request.claim_idle_ms && i < request.streams; ++i) {
    const Entry* entry = call.keys.peek(call.db(), request.key(call, i));
    if (entry == nullptr || entry->type() != ValueType::stream) continue;
    const auto& stream = static_cast<const StreamObject&>(*entry->object());
    const StreamGroup* group = stream.find_group(request.group);
    const auto earliest_ms = group == nullptr ? std::nullopt : group->earliest_delivery_ms();
    if (!earliest_ms) continue;
    const Millis needed(std::max<int64_t>(*request.claim_idle_ms - elapsed_ms(call.now_ms(), *earliest_ms), 1));
    wait = std::min(wait.value_or(needed), needed);
  }
  return wait;
}

void wait_for_entries(Call& call, const ReadRequest& request, const std::vector<Position>& positions) {
  const auto keys = call.args.subspan(request.first_key, request.streams);
  // Replaces "$" by the present last ID.
  std::vector<std::string> words;
  std::vector<StreamId> after;
  if (!request.of_group) {
    for (const Position& position : positions) after.push_back(position.after);
    words.assign(call.args.begin(), call.args.end());
    for (size_t i = 0; i < request.streams; ++i) {
      words[request.first_key + request.streams + i] = std::string_view(positions[i].after.text());
    }
  }
  call.node.blocking().block(call, keys, *request.block, BlockedReply::null_array,
                             {.type = ValueType::stream,
                              .group = request.group,
                              .after = after,
                              .run_as = words,
                              .claim_idle = request.claim_idle_ms.transform([](int64_t ms) { return Millis(ms); }),
                              .again_in = until_idle(call, request)});
}

void read_streams(Call& call, bool of_group) {
  const auto request = read_request(call, of_group);
  if (!request) return;
  if (of_group) call.no_propagation();
  std::vector<Position> positions;
  for (size_t i = 0; i < request->streams; ++i) {
    if (call.woken) {  // the arguments were checked before the wait
      const auto id = parse_stream_id(request->position(call, i), 0);
      positions.push_back({.after = id ? id->id : StreamId(), .new_entries = of_group});
      continue;
    }
    const auto position = read_position(call, *request, i);
    if (!position) return;
    positions.push_back(*position);
  }
  StreamsReply reply(call);
  for (size_t i = 0; i < request->streams; ++i) {
    // A woken client gets only the stream that woke it.
    if (call.woken && (!reply.empty() || request->key(call, i) != call.woken_by)) continue;
    if (!of_group) {
      read_stream(call, *request, i, positions[i], reply);
    } else if (!read_group_stream(call, *request, i, positions[i], reply)) {
      return;
    }
  }
  if (reply.end()) return;
  if (!request->block) return call.reply.null_array();
  wait_for_entries(call, *request, positions);
}

void xread(Call& call) { read_streams(call, false); }

void xreadgroup(Call& call) { read_streams(call, true); }

using namespace command;  // flags

// Returns the keys of XREAD and XREADGROUP: the first half of what follows STREAMS.
std::vector<int> stream_keys(std::span<const std::string_view> args) {
  for (size_t i = 1; i < args.size(); ++i) {
    if (iequals(args[i], "BLOCK") || iequals(args[i], "COUNT") || iequals(args[i], "CLAIM")) {
      ++i;
    } else if (iequals(args[i], "GROUP")) {
      i += 2;
    } else if (iequals(args[i], "STREAMS")) {
      const size_t words = args.size() - i - 1;
      std::vector<int> keys;
      if (words % 2 != 0) return keys;
      for (size_t k = 0; k < words / 2; ++k) keys.push_back(static_cast<int>(i + 1 + k));
      return keys;
    } else if (!iequals(args[i], "NOACK")) {
      break;
    }
  }
  return {};
}

constexpr CommandRow kStreamReadRows[] = {
    {{.name = "xread",
      .arity = -4,
      .flags = kReadonly | kBlocking | kMovableKeys,
      .keys = {.first = 1, .last = -1, .step = 1, .flags = kKeyRO | kKeyAccess, .keyword = "STREAMS", .limit = 2},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0",
      .find_keys = stream_keys},
     xread},
    {{.name = "xreadgroup",
      .arity = -7,
      .flags = kWrite | kBlocking | kMovableKeys,
      .keys = {.first = 4, .last = -1, .step = 1, .flags = kKeyRO | kKeyAccess, .keyword = "STREAMS", .limit = 2},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0",
      .find_keys = stream_keys},
     xreadgroup},
};

constexpr std::string_view kStreamReadReference = R"(
xread [COUNT count] [BLOCK milliseconds] STREAMS streams=(key... id...)
  Reads what comes after given IDs in several streams, and may wait for it
  O(K*log(N)+M), K the streams, N their entries, M those returned
xreadgroup GROUP (group consumer) [COUNT count] [BLOCK milliseconds] [CLAIM min-idle-time:integer@8.4.0] [NOACK] STREAMS streams=(key... id...)
  Reads new entries of several streams as a consumer of a group, with CLAIM also those that were left pending, and may wait for them
  O(K*log(N)+M), K the streams, N their entries, M those returned
)";

}  // namespace

void add_stream_read_commands(CommandTable& table) { table.add(kStreamReadRows, kStreamReadReference); }

}  // namespace holdfast::node
