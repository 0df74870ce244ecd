// Commands on the entries of a stream: XADD, XLEN, XRANGE, XREVRANGE, XDEL, XTRIM, XSETID.
#include "common/command/command_replies.h"
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/streams/stream_production.h"
#include "node/commands/streams/stream_trim.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

constexpr std::string_view kSmallerId =
    "ERR The ID specified in XADD is equal or smaller than the target stream top item";

StreamObject::Limits limits(const Call& call) {
  const EncodingLimits& encoding = call.node.config().encodings;
  return {.node_bytes = encoding.stream_node_bytes, .node_entries = encoding.stream_node_entries};
}

// Chooses the ID of a new entry behind `last`: `wanted`, or one from the clock. Returns nothing after replying an
// error.
std::optional<StreamId> choose_id(Call& call, const std::optional<StreamIdText>& wanted, StreamId last) {
  if (last == kLastStreamId) {
    call.reply.error("ERR The stream has exhausted the last possible ID, unable to add more items");
    return std::nullopt;
  }
  std::optional<StreamId> id;
  if (!wanted) {
    const auto now = static_cast<uint64_t>(call.now_ms());
    return now > last.ms ? StreamId{now, 0} : last.next();
  }
  id = wanted->id;
  if (wanted->any_seq && id->ms == last.ms) {
    id = last.seq == kLastStreamId.seq ? std::nullopt : last.next();
  }
  if (id && *id > last) return id;
  call.reply.error(kSmallerId);
  return std::nullopt;
}

// Trims behind a new entry, and only what is acked: a replica is told of both by themselves.
size_t tell_and_trim_acked(Call& call, const StreamAddOptions& options, StreamObject& stream, StreamId id) {
  std::vector<std::string_view> words{"XADD", call.args[1]};
  const StreamId::Text text = id.text();
  words.emplace_back(text);
  const auto fields = call.args.subspan(options.id_argument + 1);
  words.insert(words.end(), fields.begin(), fields.end());
  call.node.effects().push(call.effect(words));
  call.no_propagation();
  return trim_with_references(call, call.args[1], stream, options.trim, options.references);
}

void tell_addition(Call& call, const StreamAddOptions& options, const StreamObject& stream, StreamId id) {
  const bool id_was_given = options.id && !options.id->any_seq;
  const bool as_typed =
      id_was_given && !options.approximate && options.references_argument == 0 && options.producer_argument == 0;
  if (as_typed || !call.node.effects().wanted()) return;
  const auto fields = call.args.subspan(options.id_argument + 1);  // They may be long, so they are not copied.
  std::vector<std::string> head(call.args.begin(), fields.begin());
  if (!id_was_given) head.back() = std::string_view(id.text());
  make_trim_exact(options, stream, head);
  std::vector<std::string_view> words;
  words.reserve(head.size() + fields.size());
  words.assign(head.begin(), head.end());
  words.insert(words.end(), fields.begin(), fields.end());
  call.rewrite(std::span<const std::string_view>(words));
}

void range(Call& call, StreamRange::Order order) {
  const bool forward = order == StreamRange::Order::forward;
  const auto interval = read_stream_interval(call, call.args[forward ? 2 : 3], call.args[forward ? 3 : 2]);
  if (!interval) return;
  std::optional<int64_t> count;
  for (size_t i = 4; i < call.argc(); ++i) {
    if (!iequals(call.args[i], "COUNT") || i + 1 >= call.argc()) return call.reply.error(kSyntaxError);
    count = read_integer(call, call.args[++i]);
    if (!count) return;
    count = std::max<int64_t>(*count, 0);
  }
  const auto found = read_object<StreamObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.array(0);
  if (count == 0) return call.reply.null_array();
  reply_stream_range(call, StreamRange(*found.object, interval->first, interval->last, order),
                     static_cast<uint64_t>(count.value_or(0)));
}

// Reads the IDs from argument `first` on. Returns false after replying an error.
bool read_ids(Call& call, size_t first, std::vector<StreamId>& ids) {
  for (size_t i = first; i < call.argc(); ++i) {
    const auto id = read_stream_id(call, call.args[i]);
    if (!id) return false;
    ids.push_back(*id);
  }
  return true;
}

void xadd(Call& call) {
  const auto options = read_stream_options(call, StreamOptionsOf::xadd);
  if (!options) return;
  const size_t words = options->id_argument == 0 ? 0 : call.argc() - options->id_argument - 1;
  if (words < 2 || words % 2 != 0) return call.reply.error(command::wrong_arity_error(call.command.name));
  if (options->id && !options->id->any_seq && options->id->id.is_zero()) {
    return call.reply.error("ERR The ID specified in XADD must be greater than 0-0");
  }
  const StreamObject::Fields fields = call.args.subspan(options->id_argument + 1);
  const std::string_view key = call.args[1];
  const std::optional<Production> production = production_of(call, *options, fields);
  if (production && !options->id) {
    if (answer_repeated(call, *production)) return;
    if (call.origin != Origin::client) return call.reply.null();  // a primary says so that the entry is there
  }
  std::optional<StreamId> id;
  size_t trimmed = 0;
  bool answered = false;
  const auto add = [&](StreamObject& stream) -> size_t {
    answered = true;
    id = choose_id(call, options->id, stream.last_id());
    if (!id) return 0;
    if (!StreamNode::storable(fields)) {
      call.reply.error("ERR Elements are too large to be stored");
      return 0;
    }
    stream.append(*id, fields, limits(call));
    if (production) remember_production(call, stream, *production, *id);
    call.reply.bulk(id->text());
    if (options->trimming != StreamAddOptions::Trimming::none) {
      if (options->references == References::acked) {
        trimmed = tell_and_trim_acked(call, *options, stream, *id);
        return 1;
      }
      trimmed = trim_with_references(call, key, stream, options->trim, options->references);
    }
    tell_addition(call, *options, stream, *id);
    return 1;
  };
  const Edited edited =
      edit_object<StreamObject>(call, key, options->no_create ? IfAbsent::leave : IfAbsent::create, add);
  if (edited.wrong) return;
  if (!answered) return call.reply.null();
  if (edited.changes == 0) return;
  call.notify(kNotifyStream, "xadd", key);
  if (trimmed > 0) call.notify(kNotifyStream, "xtrim", key);
}

void xlen(Call& call) {
  const auto found = read_object<StreamObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.integer(found.object == nullptr ? 0 : static_cast<int64_t>(found.object->size()));
}

void xrange(Call& call) { range(call, StreamRange::Order::forward); }

void xrevrange(Call& call) { range(call, StreamRange::Order::backward); }

void xdel(Call& call) {
  const auto found = find_object<StreamObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return call.reply.integer(0);
  std::vector<StreamId> ids;
  if (!read_ids(call, 2, ids)) return;
  const bool marked = call.args[2] == kTrimmedMark, trims = marked && call.origin != Origin::client;
  const Edited edited = edit_object<StreamObject>(call, call.args[1], IfAbsent::leave, [&](StreamObject& stream) {
    size_t gone = 0;
    for (const StreamId id : ids) gone += (trims ? stream.trim_entry(id) : stream.erase(id)) ? 1 : 0;
    return gone;
  });
  if (marked && !trims && edited.changes > 0) {
    call.no_propagation();
    propagate_ids(call, {"XDEL", call.args[1]}, ids);  // in the usual spelling
  }
  call.reply.integer(static_cast<int64_t>(edited.changes));
  notify_edit(call, edited, kNotifyStream, "xdel", call.args[1]);
}

void xtrim(Call& call) {
  const auto options = read_stream_options(call, StreamOptionsOf::xtrim);
  if (!options) return;
  const Edited edited = edit_object<StreamObject>(call, call.args[1], IfAbsent::leave, [&](StreamObject& stream) {
    const size_t gone = trim_with_references(call, call.args[1], stream, options->trim, options->references);
    if (options->references == References::acked) {
      call.no_propagation();
    } else if (gone > 0 && (options->approximate || options->references_argument != 0) &&
               call.node.effects().wanted()) {
      std::vector<std::string> words(call.args.begin(), call.args.end());
      make_trim_exact(*options, stream, words);
      call.rewrite(std::move(words));
    }
    return gone;
  });
  if (edited.wrong) return;
  call.reply.integer(static_cast<int64_t>(edited.changes));
  notify_edit(call, edited, kNotifyStream, "xtrim", call.args[1]);
}

void xsetid(Call& call) {
  const auto id = read_stream_id(call, call.args[2]);
  if (!id) return;
  std::optional<int64_t> entries_added;
  std::optional<StreamId> max_deleted;
  for (size_t i = 3; i < call.argc(); i += 2) {
    const bool more = i + 1 < call.argc();
    if (more && iequals(call.args[i], "ENTRIESADDED")) {
      entries_added = read_integer(call, call.args[i + 1]);
      if (!entries_added) return;
      if (*entries_added < 0) return call.reply.error("ERR entries_added must be positive");
    } else if (more && iequals(call.args[i], "MAXDELETEDID")) {
      max_deleted = read_stream_id(call, call.args[i + 1]);
      if (!max_deleted) return;
      if (*id < *max_deleted) {
        return call.reply.error("ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      return call.reply.error(kSyntaxError);
    }
  }
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  if (place.entry == nullptr) return call.reply.error(kNoSuchKey);
  const auto found = typed<StreamObject>(call, place.entry);
  if (found.wrong) return;
  const StreamObject& stream = *found.object;
  constexpr int kKeepsAboveDeleted = 0x070200;
  if (*id < stream.max_deleted_id() && call.origin == Origin::client &&
      call.node.config().answers_as >= kKeepsAboveDeleted) {
    return call.reply.error("ERR The ID specified in XSETID is smaller than current max_deleted_entry_id");
  }
  if (stream.size() > 0) {
    if (*id < stream.last_live_id()) {
      return call.reply.error("ERR The ID specified in XSETID is smaller than the target stream top item");
    }
    if (entries_added && stream.size() > static_cast<uint64_t>(*entries_added)) {
      return call.reply.error("ERR The entries_added specified in XSETID is smaller than the target stream length");
    }
  }
  edit_groups(call, place, [&](StreamObject& changed) {
    changed.set_last_id(*id);
    if (entries_added) {
      changed.set_entries_added(static_cast<uint64_t>(*entries_added));
      // A group that has read more would have a negative lag, and Redis 8.10 would refuse to load the stream.
      for (const auto& [name, group] : changed.groups()) {
        if (group->entries_read > *entries_added) changed.edit_group(name)->entries_read = *entries_added;
      }
    }
    if (max_deleted && !max_deleted->is_zero()) changed.set_max_deleted_id(*max_deleted);
    return 1;
  });
  call.reply.ok();
  call.notify(kNotifyStream, "xsetid", call.args[1]);
}

using namespace command;  // flags

constexpr CommandRow kStreamRows[] = {
    {{.name = "xadd",
      .arity = -5,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0",
      .tips = "nondeterministic_output",
      .key_notes = "Trimming removes entries, so this is more than an insert"},
     xadd},
    {{.name = "xdel",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xdel},
    {{.name = "xlen",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xlen},
    {{.name = "xrange",
      .arity = -4,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xrange},
    {{.name = "xrevrange",
      .arity = -4,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xrevrange},
    {{.name = "xsetid",
      .arity = -3,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0"},
     xsetid},
    {{.name = "xtrim",
      .arity = -4,
      .flags = kWrite,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kStream,
      .group = "stream",
      .since = "5.0.0",
      .tips = "nondeterministic_output"},
     xtrim},
};

constexpr std::string_view kStreamReference = R"(
xadd key [NOMKSTREAM@6.2.0] [references=(KEEPREF | DELREF | ACKED)@8.2.0] [idmp=(IDMPAUTO pid | IDMP idmp=(pid iid))@8.6.0] [trim=(strategy=(MAXLEN | MINID@6.2.0) [operator=(equal== | approximately=~)] threshold [LIMIT count@6.2.0])] id_or_auto=(auto_id=* | id) (field value)...
  Adds an entry at the end, and may trim the stream
  O(1), and O(N) for N entries trimmed
xdel key id...
  Deletes entries
  O(N), N the IDs given
xlen key
  Counts the entries
xrange key start:string end:string [COUNT count]
  Reads the entries between two IDs
  O(log(N)+M), N the entries of the stream, M those returned
xrevrange key end:string start:string [COUNT count]
  Reads the entries between two IDs, the last first
  O(log(N)+M), N the entries of the stream, M those returned
xsetid key last-id [ENTRIESADDED entries_added@7.0.0] [MAXDELETEDID max_deleted_entry_id@7.0.0]
  Sets the last ID of a stream; replication uses it
xtrim key trim=(strategy=(MAXLEN | MINID@6.2.0) [operator=(equal== | approximately=~)] threshold [LIMIT count@6.2.0] [references=(KEEPREF | DELREF | ACKED)@8.2.0])
  Removes the oldest entries, up to a length or an ID
  O(N), N the entries removed
)";

}  // namespace

void add_stream_commands(CommandTable& table) { table.add(kStreamRows, kStreamReference); }

}  // namespace holdfast::node
