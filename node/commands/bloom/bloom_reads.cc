// The commands that query, describe and dump Bloom filters.
#include <fmt/format.h>

#include <algorithm>
#include <span>

#include "node/commands/bloom/filters.h"
#include "node/commands/support/objects.h"

namespace holdfast::node {

namespace {

// Returns the command's filter, or null after replying with an error.
const BloomObject* existing_filter(Call& call) {
  const auto found = read_object<BloomObject>(call, call.args[1]);
  if (found.object == nullptr && !found.wrong) call.reply.error(kNoFilter);
  return found.object;
}

// As in Redis, a key of another type contains no items and is not an error.
void reply_memberships(Call& call, const Entry* entry) {
  const auto found = typed<BloomObject>(call, entry != nullptr && entry->type() == ValueType::bloom ? entry : nullptr);
  for (const std::string_view item : call.args.subspan(2)) {
    call.reply.boolean(found.object != nullptr && found.object->contains(item));
  }
}

void bf_exists(Call& call) { reply_memberships(call, call.keys.read(call.db(), call.args[1])); }

void bf_mexists(Call& call) {
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  call.reply.array(call.argc() - 2);
  reply_memberships(call, entry);
}

void bf_card(Call& call) {
  const auto found = read_object<BloomObject>(call, call.args[1]);
  if (!found.wrong) call.reply.integer(found.object == nullptr ? 0 : static_cast<int64_t>(found.object->size()));
}

void bf_info(Call& call) {
  if (call.argc() > 3) return reply_filter_arity_error(call);
  const BloomObject* filter = existing_filter(call);
  if (filter == nullptr) return;
  const BloomHeader& header = filter->header();
  struct Field {
    std::string_view argument, name;
    std::optional<uint64_t> value;
  };
  // The size is the one that Redis reports. MEMORY USAGE returns the actual one.
  const Field all[] = {
      {"capacity", "Capacity", header.capacity()},
      {"size", "Size", 32 + 64 * header.layers.size() + header.bytes()},
      {"filters", "Number of filters", header.layers.size()},
      {"items", "Number of items inserted", header.items()},
      {"expansion", "Expansion rate", header.scales() ? std::optional(header.expansion) : std::nullopt}};
  std::span<const Field> fields = all;
  if (call.argc() == 3) {
    const auto* one =
        std::ranges::find_if(all, [&](const Field& field) { return iequals(field.argument, call.args[2]); });
    if (one == std::end(all)) return call.reply.error("Invalid information value");
    fields = {one, 1};
  }
  const bool named = fields.size() > 1 || call.reply.protocol() == 3;
  named ? call.reply.map(fields.size()) : call.reply.array(1);
  for (const Field& field : fields) {
    if (named) call.reply.simple(field.name);
    field.value ? call.reply.integer(static_cast<int64_t>(*field.value)) : call.reply.null();
  }
}

void bf_debug(Call& call) {
  const BloomObject* filter = existing_filter(call);
  if (filter == nullptr) return;
  call.reply.array(1 + filter->header().layers.size());
  call.reply.bulk(fmt::format("size:{}", filter->size()));
  for (const BloomLayer& layer : filter->header().layers) {
    call.reply.bulk(fmt::format("bytes:{} bits:{} hashes:{} hashwidth:64 capacity:{} size:{} ratio:{:g}", layer.bytes(),
                                layer.bits, layer.hashes, layer.capacity, layer.items, layer.error_rate));
  }
}

// Cursor 0 stands for the header. Any other cursor is one more than an offset in the bitmaps.
void bf_scandump(Call& call) {
  constexpr uint64_t kMaxChunkBytes = 16 << 20;
  const BloomObject* filter = existing_filter(call);
  if (filter == nullptr) return;
  const auto cursor = read_integer(call, call.args[2], "Second argument must be numeric");
  if (!cursor) return;
  call.reply.array(2);
  if (*cursor == 0) {
    call.reply.integer(1);
    return call.reply.own_bulk(filter->header().encode());
  }
  const uint64_t offset = static_cast<uint64_t>(*cursor) - 1;
  const uint64_t size = std::min(filter->rest_of_layer(offset), kMaxChunkBytes);
  call.reply.integer(size == 0 ? 0 : *cursor + static_cast<int64_t>(size));
  call.reply.own_bulk(filter->read(offset, size));
}

constexpr CommandRow kBloomReadRows[] = {
    {filter_row("bf.card", 2, kFilterRead, "2.4.4"), bf_card},
    {filter_row("bf.debug", 2, kFilterRead, "1.0.0"), bf_debug},
    {filter_row("bf.exists", 3, kFilterRead, "1.0.0"), bf_exists},
    {filter_row("bf.info", -2, kFilterRead, "1.0.0"), bf_info},
    {filter_row("bf.mexists", -3, kFilterRead, "1.0.0"), bf_mexists},
    {filter_row("bf.scandump", 3, command::kReadonly, "1.0.0"), bf_scandump},
};

constexpr std::string_view kBloomReadReference = R"(
bf.card key
  Returns the number of items that were added to a Bloom filter
bf.debug key
  Describes each layer of a Bloom filter
  O(N), N the layers
bf.exists key item
  Returns whether a Bloom filter may contain an item
  O(K), K the hashes of all layers
bf.info key [single_value=(CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION)]
  Returns the parameters and the size of a Bloom filter
bf.mexists key item...
  Returns for each item whether a Bloom filter may contain it
  O(N*K), N the items given and K the hashes of all layers
bf.scandump key iterator:integer
  Returns the next chunk of a Bloom filter, for BF.LOADCHUNK
  O(N), N the size of the chunk
)";

}  // namespace

void add_bloom_read_commands(CommandTable& table) { table.add(kBloomReadRows, kBloomReadReference); }

}  // namespace holdfast::node
