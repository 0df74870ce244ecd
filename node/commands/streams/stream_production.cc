// XCFGSET says for how long a stream remembers what producers have added. XIDMPRECORD tells replicas and the log of an
// entry; both follow behind the other effects, since versions before Redis 8.6 refuse them.
#include "node/commands/streams/stream_production.h"

#include "common/base/text.h"
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"
#include "node/types/text_digest.h"

namespace holdfast::node {

std::optional<Production> production_of(const Call& call, const StreamAddOptions& options,
                                        StreamObject::Fields fields) {
  const size_t at = options.producer_argument;
  if (at == 0) return std::nullopt;
  const bool named = options.producer_words == 3;
  return Production{call.args[at + 1], named ? std::string(call.args[at + 2]) : pairs_digest(fields)};
}

bool answer_repeated(Call& call, const Production& production) {
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  const auto found = typed<StreamObject>(call, place.entry);
  if (found.wrong) return true;
  if (found.object == nullptr || found.object->producers() == nullptr) return false;
  const auto id = found.object->producers()->find(production.producer, production.name, call.now_ms());
  if (!id) return false;
  edit_groups(call, place, [&](StreamObject& stream) {
    stream.change_producers({}, [](StreamProducers& producers) { producers.count_duplicate(); });
    return size_t{0};
  });
  reply_stream_id(call, *id);
  return true;
}

void remember_production(Call& call, StreamObject& stream, const Production& production, StreamId id) {
  stream.change_producers(call.node.config().producer_memory, [&](StreamProducers& producers) {
    producers.add(production.producer, production.name, id, call.now_ms());
  });
  call.node.effects().push_behind(
      call.effect({"XIDMPRECORD", call.args[1], production.producer, production.name, id.text()}));
}

namespace {

// Reads the limits that XCFGSET changes into `limits`. Returns false after replying an error.
bool read_limits(Call& call, ProducerMemory& limits) {
  bool seconds_given = false, entries_given = false;
  const auto refuse = [&](std::string_view error) {
    call.reply.error(error);
    return false;
  };
  for (size_t i = 2; i < call.argc(); i += 2) {
    const bool seconds = iequals(call.args[i], "IDMP-DURATION");
    if (i + 1 == call.argc() || (!seconds && !iequals(call.args[i], "IDMP-MAXSIZE"))) return refuse(kSyntaxError);
    if (std::exchange(seconds ? seconds_given : entries_given, true)) {
      return refuse(seconds ? "ERR IDMP-DURATION specified multiple times"
                            : "ERR IDMP-MAXSIZE specified multiple times");
    }
    const auto value = read_integer(call, call.args[i + 1]);
    if (!value) return false;
    const int64_t most = seconds ? ProducerMemory::kMaxSeconds : ProducerMemory::kMaxEntries;
    if (*value < 1 || *value > most) {
      return refuse(seconds ? "ERR IDMP-DURATION must be between 1 and 86400 seconds"
                            : "ERR IDMP-MAXSIZE must be between 1 and 10000 entries");
    }
    (seconds ? limits.seconds : limits.entries) = *value;
  }
  return seconds_given || entries_given || refuse("ERR At least one parameter must be specified");
}

void xcfgset(Call& call) {
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  if (place.entry == nullptr) return call.reply.error(kNoSuchKey);
  const auto found = typed<StreamObject>(call, place.entry);
  if (found.wrong) return;
  const StreamProducers* known = found.object->producers();
  const ProducerMemory before = known == nullptr ? call.node.config().producer_memory : known->limits();
  ProducerMemory limits = before;
  if (!read_limits(call, limits)) return;
  call.reply.ok();
  call.no_propagation();
  if (limits == before) return;
  edit_groups(call, place, [&](StreamObject& stream) {
    stream.change_producers(limits, [&](StreamProducers& producers) { producers.set_limits(limits); });
    return size_t{1};
  });
  call.node.effects().push_behind(
      call.effect({"XCFGSET", call.args[1], "IDMP-DURATION", fmt::format_int(limits.seconds).c_str(), "IDMP-MAXSIZE",
                   fmt::format_int(limits.entries).c_str()}));
}

void xidmprecord(Call& call) {
  const Production production{call.args[2], std::string(call.args[3])};
  const auto id = read_stream_id(call, call.args[4]);
  if (!id) return;
  if (production.producer.empty()) return call.reply.error("ERR producer ID must be non-empty");
  if (production.name.empty()) return call.reply.error("ERR idempotent ID must be non-empty");
  const Dict::Place place = call.keys.find_place(call.db(), call.args[1]);
  if (place.entry == nullptr) return call.reply.error(kNoSuchKey);
  const auto found = typed<StreamObject>(call, place.entry);
  if (found.wrong) return;
  // What a primary or the log tells of may have been trimmed meanwhile.
  if (call.origin == Origin::client && !found.object->contains(*id)) {
    return call.reply.error("ERR No such message in stream");
  }
  const StreamProducers* producers = found.object->producers();
  const auto known =
      producers == nullptr ? std::nullopt : producers->find(production.producer, production.name, call.now_ms());
  if (known && *known != *id) {
    return call.reply.error("ERR IID already exists for this producer with a different stream ID");
  }
  call.reply.ok();
  call.no_propagation();
  if (known) return;
  edit_groups(call, place, [&](StreamObject& stream) {
    remember_production(call, stream, production, *id);
    return size_t{1};
  });
}

using namespace command;  // flags

constexpr CommandRow kStreamProductionRows[] = {
    {{.name = "xcfgset",
      .arity = -2,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "8.6.0"},
     xcfgset},
    {{.name = "xidmprecord",
      .arity = 5,
      .flags = kWrite | kDenyOom | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "8.6.2"},
     xidmprecord},
};

constexpr std::string_view kStreamProductionReference = R"(
xcfgset key [IDMP-DURATION idmp-duration:integer] [IDMP-MAXSIZE idmp-maxsize:integer]
  Sets for how long, and how many, idempotent IDs a stream remembers per producer
xidmprecord key pid iid stream-id
  Records the idempotent ID of a stream entry; used by replication
)";

}  // namespace

void add_stream_production_commands(CommandTable& table) {
  table.add(kStreamProductionRows, kStreamProductionReference);
}

}  // namespace holdfast::node
