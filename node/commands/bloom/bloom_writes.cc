// The commands that create Bloom filters and add to them.
#include <fmt/format.h>

#include <memory>
#include <span>
#include <vector>

#include "node/commands/bloom/filters.h"
#include "node/commands/support/objects.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kFilterCannotGrow = "ERR problem inserting into filter";

// The arguments that describe a new filter. The bf-* options supply the missing ones.
struct FilterArguments {
  std::optional<double> error_rate;
  std::optional<int64_t> capacity, expansion;
  bool non_scaling = false;
};

bool is_error_rate(double rate) { return rate > 0 && rate < 1; }

// Creates the key and propagates that with all parameters, because a replica may have other defaults. Replies with an
// error and returns false unless the filter can also grow to take `items`.
bool create_filter(Call& call, const FilterArguments& given, size_t items) {
  const BloomDefaults& defaults = call.node.config().bloom;
  const double error_rate = given.error_rate.value_or(defaults.error_rate);
  const uint64_t capacity = given.capacity.value_or(defaults.capacity);
  // NONSCALING stores an unused expansion that BF.RESERVE cannot pass on, so that number must be the same everywhere.
  const bool fixed = given.non_scaling && given.expansion != 0;
  const uint64_t expansion = fixed ? BloomDefaults().expansion : given.expansion.value_or(defaults.expansion);
  auto header = BloomHeader::create(error_rate, capacity, static_cast<uint32_t>(expansion), !fixed && expansion != 0);
  const auto growth = header ? header->growth_for(call.origin == Origin::client ? items : 0) : std::nullopt;
  if (!growth) {
    call.reply.error("ERR could not create filter");
    return false;
  }
  if (!filter_may_grow(call, 0, header->bytes() + *growth)) return false;
  call.keys.add_object(call.db(), call.args[1], Value::object(std::make_unique<BloomObject>(std::move(*header))), 1);

  const std::string numbers[] = {fmt::to_string(error_rate), fmt::to_string(capacity), fmt::to_string(expansion)};
  const std::string_view reserve[] = {
      "BF.RESERVE", call.args[1], numbers[0], numbers[1], fixed ? "NONSCALING" : "EXPANSION", numbers[2]};
  call.node.effects().push(call.effect(std::span(reserve).first(fixed ? 5 : 6)));
  return true;
}

// Refuses the whole command in advance if an item might need a layer for which there is no room.
bool filter_can_take(Call& call, const BloomObject& filter, std::span<const std::string_view> items) {
  if (call.origin != Origin::client) return true;
  const auto bytes = filter.bytes_to_add(items);
  if (!bytes) call.reply.error(kFilterCannotGrow);
  return bytes && filter_may_grow(call, filter.memory_bytes(), *bytes);
}

enum class AddReply : uint8_t { single, array };

// Adds the arguments from `first` on. A missing filter is an error if there are no arguments for its `creation`.
void add_to_filter(Call& call, size_t first, AddReply shape, const std::optional<FilterArguments>& creation) {
  const std::string_view key = call.args[1];
  const auto items = call.args.subspan(first);
  Dict::Place place = call.keys.find_place(call.db(), key);
  if (place.entry == nullptr) {
    if (!creation) return call.reply.error(kNoFilter);
    if (!create_filter(call, *creation, items.size())) return;
    place = call.keys.find_place(call.db(), key);
  } else if (const auto found = typed<BloomObject>(call, place.entry);
             found.wrong || !filter_can_take(call, *found.object, items)) {
    return;
  }
  const size_t mark = shape == AddReply::array ? call.reply.begin_deferred() : 0;
  size_t replies = 0;
  call.keys.change_object<BloomObject>(call.db(), place, [&](BloomObject& filter) {
    using enum BloomObject::Added;
    size_t changes = 0;
    for (const std::string_view item : items) {
      const auto added = filter.add(item);
      ++replies;
      if (added == full || added == too_large) {
        // As in Redis, the earlier items stay and the reply ends here. Replicas get only those items.
        call.reply.error(added == full ? "ERR non scaling filter is full" : kFilterCannotGrow);
        call.rewrite(call.args.first(first + replies - 1));
        break;
      }
      call.reply.boolean(added == yes);
      if (added == yes) ++changes;
    }
    return changes;
  });
  if (shape == AddReply::array) call.reply.end_deferred_array(mark, replies);
}

void bf_add(Call& call) { add_to_filter(call, 2, AddReply::single, FilterArguments()); }

void bf_madd(Call& call) { add_to_filter(call, 2, AddReply::array, FilterArguments()); }

void bf_insert(Call& call) {
  FilterArguments given;
  bool creates = true;
  size_t at = 2;
  for (; at < call.argc() && !iequals(call.args[at], "items"); ++at) {
    const std::string_view option = call.args[at];
    if (iequals(option, "nocreate")) {
      creates = false;
    } else if (iequals(option, "nonscaling")) {
      given.non_scaling = true;
    } else if (!iequals(option, "error") && !iequals(option, "capacity") && !iequals(option, "expansion")) {
      return call.reply.error("Unknown argument received");
    } else if (++at == call.argc()) {
      break;
    } else if (iequals(option, "error")) {
      given.error_rate = parse_double(call.args[at]);
      if (!is_error_rate(given.error_rate.value_or(0))) return call.reply.error("Bad error rate");
    } else if (iequals(option, "capacity")) {
      given.capacity = read_integer_in(call, call.args[at], 1, BloomHeader::kMaxCapacity, "Bad capacity");
      if (!given.capacity) return;
    } else {
      given.expansion = read_integer_in(call, call.args[at], 0, BloomHeader::kMaxExpansion, "Bad expansion");
      if (!given.expansion) return;
    }
  }
  if (at + 1 >= call.argc()) return reply_filter_arity_error(call);
  add_to_filter(call, at + 1, AddReply::array, creates ? std::optional(given) : std::nullopt);
}

void bf_reserve(Call& call) {
  if (call.argc() > 7) return reply_filter_arity_error(call);
  FilterArguments given{.error_rate = parse_double(call.args[2]), .capacity = parse_int64(call.args[3])};
  if (!given.error_rate) return call.reply.error("ERR bad error rate");
  if (!is_error_rate(*given.error_rate)) {
    return call.reply.error("ERR error rate must be in the range (0.000000, 1.000000)");
  }
  if (!given.capacity) return call.reply.error("ERR bad capacity");
  if (*given.capacity < 1 || *given.capacity > BloomHeader::kMaxCapacity) {
    return call.reply.error(fmt::format("ERR capacity must be in the range [1, {}]", BloomHeader::kMaxCapacity));
  }
  // Redis has no error for other arguments, so its replication stream and AOF may contain them.
  for (size_t at = 4; at < call.argc(); ++at) {
    if (iequals(call.args[at], "nonscaling")) given.non_scaling = true;
    if (!iequals(call.args[at], "expansion")) continue;
    if (++at == call.argc()) return call.reply.error("ERR no expansion");
    given.expansion = read_integer(call, call.args[at], "ERR bad expansion");
    if (!given.expansion) return;
  }
  const int64_t expansion = given.expansion.value_or(0);
  if (given.non_scaling && expansion != 0) return call.reply.error("Nonscaling filters cannot expand");
  if (expansion < 0 || expansion > BloomHeader::kMaxExpansion) {
    return call.reply.error(fmt::format("ERR expansion must be in the range [0, {}]", BloomHeader::kMaxExpansion));
  }
  const auto found = find_object<BloomObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object != nullptr) return call.reply.error("ERR item exists");
  if (!create_filter(call, given, 0)) return;
  call.no_propagation();
  call.reply.ok();
}

void load_filter_header(Call& call) {
  auto header = BloomHeader::decode(call.args[3]);
  if (!header) return call.reply.error("ERR " + header.error().text);
  if (!filter_may_grow(call, 0, header->bytes())) return;
  call.keys.add_object(call.db(), call.args[1], Value::object(std::make_unique<BloomObject>(std::move(*header))), 1);
  call.reply.ok();
}

// The cursor is the one that BF.SCANDUMP returned with the chunk: one more than the offset of the chunk's end.
void bf_loadchunk(Call& call) {
  const std::string_view key = call.args[1], chunk = call.args[3];
  const auto cursor = read_integer(call, call.args[2], "ERR Second argument must be numeric");
  if (!cursor) return;
  const auto found = find_object<BloomObject>(call, key);
  if (found.wrong) return;
  if (found.object == nullptr) return *cursor == 1 ? load_filter_header(call) : call.reply.error(kNoFilter);
  if (*cursor < 1 || *cursor < std::ssize(chunk)) return call.reply.error("ERR received bad data");
  const int64_t offset = *cursor - 1 - std::ssize(chunk);
  const uint64_t room = offset < 0 ? 0 : found.object->rest_of_layer(offset);
  if (room == 0) return call.reply.error("ERR invalid offset - no link found");
  if (room < chunk.size()) return call.reply.error("ERR invalid chunk - Too big for current filter");
  call.keys.change_object<BloomObject>(call.db(), call.keys.find_place(call.db(), key),
                                       [&](BloomObject& filter) { return filter.write(offset, chunk) ? 1U : 0U; });
  call.reply.ok();
}

constexpr CommandRow kBloomWriteRows[] = {
    {filter_row("bf.add", 3, kFilterWrite, "1.0.0"), bf_add},
    {filter_row("bf.insert", -4, kFilterWrite, "1.0.0"), bf_insert},
    {filter_row("bf.loadchunk", 4, kFilterWrite, "1.0.0"), bf_loadchunk},
    {filter_row("bf.madd", -3, kFilterWrite, "1.0.0"), bf_madd},
    {filter_row("bf.reserve", -4, kFilterWrite, "1.0.0"), bf_reserve},
};

constexpr std::string_view kBloomWriteReference = R"(
bf.add key item
  Adds an item to a Bloom filter, and creates the filter if it is missing
  O(K), K the hashes of all layers
bf.insert key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] [NOCREATE] [NONSCALING] ITEMS item...
  Adds items to a Bloom filter, and creates the filter with these parameters if it is missing
  O(N*K), N the items given and K the hashes of all layers
bf.loadchunk key iterator:integer data
  Restores a chunk of a Bloom filter that BF.SCANDUMP returned
  O(N), N the size of the chunk, or of the filter for its first chunk
bf.madd key item...
  Adds items to a Bloom filter, and creates the filter if it is missing
  O(N*K), N the items given and K the hashes of all layers
bf.reserve key error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]
  Creates an empty Bloom filter
  O(N), N the capacity
)";

}  // namespace

void add_bloom_write_commands(CommandTable& table) { table.add(kBloomWriteRows, kBloomWriteReference); }

}  // namespace holdfast::node
