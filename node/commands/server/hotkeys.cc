// HOTKEYS: Redis's tracking sessions, and the live profile that `holdfast top` shows.
#include <algorithm>
#include <array>
#include <optional>
#include <utility>
#include <vector>

#include "common/access/catalog.h"
#include "common/access/users.h"
#include "common/handlers/connection_commands.h"
#include "common/handlers/permissions.h"
#include "node/cluster/slots/slot.h"
#include "node/commands/server/key_name_permission.h"
#include "node/commands/support/arguments.h"
#include "node/engine/cluster_control.h"
#include "node/engine/hot_keys.h"
#include "node/engine/node.h"
#include "node/engine/statistics.h"

namespace holdfast::node {
namespace {

HotKeys& hot_keys_of(Call& call) { return call.node.statistics().hot_keys(); }

// Returns whether the slot belongs to this node or to its primary. Without a cluster, all do.
bool is_slot_of_shard(const Node& node, unsigned slot) {
  if (node.cluster() == nullptr) return true;
  const cluster::Table& table = node.cluster()->table();
  const cluster::Member* owner = table.owner(slot);
  return owner != nullptr && (owner == &table.myself() || owner->id == table.myself().primary);
}

// Reads the arguments of HOTKEYS START. Each function returns false after replying with an error.
class TrackingArguments {
 public:
  explicit TrackingArguments(Call& call) : call_(call), rest_(call.args.subspan(2)) {}

  bool read() {
    if (!read_metrics()) return false;
    while (!rest_.empty()) {
      if (!read_option()) return false;
    }
    return true;
  }

  hotkeys::TrackingOptions options;

 private:
  bool refuse(std::string_view error) {
    call_.reply.error(error);
    return false;
  }

  std::string_view next() { return std::exchange(rest_, rest_.subspan(1)).front(); }

  bool read_number(int64_t& number, int64_t most, std::string_view error) {
    number = read_integer_in(call_, next(), 1, most, error).value_or(0);
    return number != 0;
  }

  // Like Redis, this ignores an unknown metric beside a valid one.
  bool read_metrics() {
    if (rest_.size() < 2 || !iequals(next(), "METRICS")) return refuse("ERR METRICS parameter is required");
    int64_t count = 0;
    if (!read_number(count, 2, "ERR METRICS count must be > 0 and <= 2")) return false;
    if (std::cmp_less(rest_.size(), count))
      return refuse("ERR METRICS count does not match number of metric types provided");
    for (; count > 0; --count) {
      const std::string_view metric = next();
      if (iequals(metric, "CPU") && std::exchange(options.cpu, true))
        return refuse("ERR METRICS CPU defined more than once!");
      if (iequals(metric, "NET") && std::exchange(options.net, true))
        return refuse("ERR METRICS NET defined more than once!");
    }
    return options.cpu || options.net || refuse("ERR METRICS no valid metrics passed. Supported: CPU|NET");
  }

  bool read_option() {
    if (rest_.size() < 2) return refuse(kSyntaxError);
    const std::string_view name = next();
    if (iequals(name, "COUNT")) return read_number(options.count, 64, "ERR COUNT must be between 1 and 64");
    if (iequals(name, "DURATION"))
      return read_number(options.seconds, 1'000'000, "ERR DURATION must be between 1 and 1000000");
    if (iequals(name, "SAMPLE"))
      return read_number(options.sample_ratio, INT32_MAX, "ERR SAMPLE ratio must be positive");
    return iequals(name, "SLOTS") ? read_slots() : refuse(kSyntaxError);
  }

  bool read_slots() {
    if (call_.node.cluster() == nullptr) return refuse("ERR SLOTS parameter cannot be used in non-cluster mode");
    if (!options.slots.empty()) return refuse("ERR SLOTS parameter already specified");
    int64_t count = 0;
    if (!read_number(count, cluster::kSlots, "ERR SLOTS count must be between 1 and 16384")) return false;
    if (std::cmp_less(rest_.size(), count)) return refuse("ERR not enough slot numbers provided");
    options.slots.resize(cluster::kSlots);
    for (; count > 0; --count) {
      const auto number = read_integer_in(call_, next(), 0, cluster::kSlots - 1, "ERR Invalid or out of range slot");
      if (!number) return false;
      const auto slot = static_cast<unsigned>(*number);
      if (!is_slot_of_shard(call_.node, slot)) return refuse(fmt::format("ERR slot {} not handled by this node", slot));
      if (options.slots[slot]) return refuse("ERR duplicate slot number");
      options.slots[slot] = true;
    }
    return true;
  }

  Call& call_;
  std::span<const std::string_view> rest_;
};

void hotkeys_start(Call& call) {
  if (hot_keys_of(call).tracks()) return call.reply.error("ERR hotkey tracking session already in progress");
  TrackingArguments arguments(call);
  if (!arguments.read()) return;
  hot_keys_of(call).start(std::move(arguments.options));
  call.reply.ok();
}

void hotkeys_stop(Call& call) {
  if (!hot_keys_of(call).tracks()) return call.reply.null();
  hot_keys_of(call).stop();
  call.reply.ok();
}

void hotkeys_reset(Call& call) {
  if (hot_keys_of(call).tracks())
    return call.reply.error("ERR hotkey tracking session in progress, stop tracking first");
  hot_keys_of(call).reset();
  call.reply.ok();
}

bool may_see_names_of(const Call& call, int db) { return databases_with_visible_names(call)(db); }

void write_selected_slots(Call& call, const std::vector<bool>& slots) {
  const auto is_selected = [&](unsigned slot) {
    return slot < cluster::kSlots && (slots.empty() ? is_slot_of_shard(call.node, slot) : slots[slot]);
  };
  const size_t mark = call.reply.begin_deferred();
  size_t ranges = 0;
  for (unsigned slot = 0; slot < cluster::kSlots; ++slot) {
    if (!is_selected(slot)) continue;
    const unsigned first = slot;
    while (is_selected(slot + 1)) ++slot;
    call.reply.array(slot == first ? 1 : 2);
    call.reply.integer(first);
    if (slot != first) call.reply.integer(slot);
    ++ranges;
  }
  call.reply.end_deferred_array(mark, ranges);
}

void write_hottest_keys(Call& call, const hotkeys::KeyTracking& tracking, hotkeys::Metric metric, uint64_t unit) {
  auto rows = tracking.keys().top(metric, static_cast<size_t>(tracking.options().count));
  std::erase_if(rows,
                [&](const auto* row) { return row->cost.*metric < unit || !may_see_names_of(call, row->item.db); });
  call.reply.array(rows.size() * 2);
  for (const auto* row : rows) {
    call.reply.bulk(row->item.text);
    call.reply.integer(static_cast<int64_t>(row->cost.*metric / unit));
  }
}

using TrackingFields = std::vector<std::pair<std::string_view, int64_t>>;

// Returns the numbers between the slots and the keys in the reply of HOTKEYS GET.
TrackingFields totals_of(const hotkeys::KeyTracking& tracking, const hotkeys::ClockReading& end) {
  const hotkeys::TrackingOptions& options = tracking.options();
  const hotkeys::KeyTracking::Totals& totals = tracking.totals();
  const hotkeys::ClockReading& start = tracking.start();
  const bool selects = !options.slots.empty(), samples = selects && options.sample_ratio > 1;
  TrackingFields fields;
  const auto add = [&](bool present, std::string_view name, auto value) {
    if (present) fields.emplace_back(name, static_cast<int64_t>(value));
  };
  add(samples, "sampled-commands-selected-slots-us", totals.sampled.nanos / 1000);
  add(selects, "all-commands-selected-slots-us", totals.selected.nanos / 1000);
  add(true, "all-commands-all-slots-us", totals.all.nanos / 1000);
  add(samples, "net-bytes-sampled-commands-selected-slots", totals.sampled.bytes);
  add(selects, "net-bytes-all-commands-selected-slots", totals.selected.bytes);
  add(true, "net-bytes-all-commands-all-slots", totals.all.bytes);
  add(true, "collection-start-time-unix-ms", start.unix_ms);
  add(true, "collection-duration-ms", count_ms(end.now - start.now));
  add(options.cpu, "total-cpu-time-user-ms", count_ms(end.user - start.user));
  add(options.cpu, "total-cpu-time-sys-ms", count_ms(end.system - start.system));
  add(options.net, "total-net-bytes", totals.key_bytes);
  return fields;
}

void hotkeys_get(Call& call) {
  if (!check_may_see_names(call, "HOTKEYS")) return;
  const hotkeys::KeyTracking* tracking = hot_keys_of(call).tracking();
  if (tracking == nullptr) return call.reply.null();
  const hotkeys::TrackingOptions& options = tracking->options();
  const TrackingFields totals =
      totals_of(*tracking, tracking->active() ? hot_keys_of(call).read_clocks() : *tracking->end());
  call.reply.array(1);
  call.reply.map(3 + totals.size() + size_t{options.cpu} + size_t{options.net});
  call.reply.bulk("tracking-active");
  call.reply.integer(tracking->active() ? 1 : 0);
  call.reply.bulk("sample-ratio");
  call.reply.integer(options.sample_ratio);
  call.reply.bulk("selected-slots");
  write_selected_slots(call, options.slots);
  for (const auto& [name, value] : totals) {
    call.reply.bulk(name);
    call.reply.integer(value);
  }
  if (options.cpu) {
    call.reply.bulk("by-cpu-time-us");
    write_hottest_keys(call, *tracking, &hotkeys::Cost::nanos, 1000);
  }
  if (options.net) {
    call.reply.bulk("by-net-bytes");
    write_hottest_keys(call, *tracking, &hotkeys::Cost::bytes, 1);
  }
}

// Begins an array of the cost and `more` further items.
void begin_cost_row(resp::Writer& reply, const hotkeys::Cost& cost, size_t more) {
  reply.array(3 + more);
  for (const uint64_t number : {cost.calls, cost.nanos, cost.bytes}) reply.integer(static_cast<int64_t>(number));
}

void write_interval_keys(Call& call, const hotkeys::Interval& interval) {
  const auto is_visible = [&](const hotkeys::Interval::Key& key) { return may_see_names_of(call, key.name.db); };
  call.reply.array(static_cast<size_t>(std::ranges::count_if(interval.keys, is_visible)));
  for (const hotkeys::Interval::Key& key : interval.keys) {
    if (!is_visible(key)) continue;
    begin_cost_row(call.reply, key.cost, 6);
    call.reply.bulk(key.name.text);
    call.reply.integer(static_cast<int64_t>(key.name.length));
    call.reply.integer(key.name.db);
    call.reply.bulk(key.client.address);
    call.reply.bulk(key.client.name);
    call.reply.integer(static_cast<int64_t>(key.client_calls));
  }
}

void write_interval(Call& call, const hotkeys::Interval& interval) {
  resp::Writer& reply = call.reply;
  reply.map(6);
  reply.bulk("duration-ns");
  reply.integer(interval.duration.count());
  reply.bulk("main-thread-cpu-ns");
  reply.integer(interval.executor_time.count());
  reply.bulk("total");
  begin_cost_row(reply, interval.total, 0);
  reply.bulk("keys");
  write_interval_keys(call, interval);
  reply.bulk("commands");
  reply.array(interval.commands.size());
  for (const auto& [name, cost] : interval.commands) {
    begin_cost_row(reply, cost, 1);
    reply.bulk(name);
  }
  reply.bulk("clients");
  reply.array(interval.clients.size());
  for (const auto& [client, cost] : interval.clients) {
    begin_cost_row(reply, cost, 2);
    reply.bulk(client.address);
    reply.bulk(client.name);
  }
}

void hotkeys_live(Call& call) {
  if (!check_may_see_names(call, "HOTKEYS")) return;
  const auto cursor = read_integer_in(call, call.args[2], 0, INT64_MAX, "ERR invalid cursor");
  if (!cursor) return;
  const hotkeys::LiveProfile& profile = hot_keys_of(call).observe();
  const auto is_new = [&](const hotkeys::Interval& one) {
    return *cursor != 0 && std::cmp_greater(one.number, *cursor);
  };
  call.reply.map(3);
  call.reply.bulk("cursor");
  call.reply.integer(static_cast<int64_t>(profile.newest()));
  call.reply.bulk("role");
  call.reply.bulk(call.node.role());
  call.reply.bulk("intervals");
  call.reply.array(static_cast<size_t>(std::ranges::count_if(profile.intervals(), is_new)));
  for (const hotkeys::Interval& interval : profile.intervals()) {
    if (is_new(interval)) write_interval(call, interval);
  }
}

using namespace command;  // flags

constexpr CommandRow kHotkeysSubcommands[] = {
    {{.name = "get",
      .arity = 2,
      .flags = kAdmin | kNoScript | kRepeatable,
      .group = "server",
      .since = "8.6.0",
      .tips = "nondeterministic_output request_policy:special response_policy:special"},
     hotkeys_get},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "8.6.1"},
     server::adapted<Call, server::help_command>},
    {{.name = "live",
      .arity = 3,
      .flags = kAdmin | kNoScript | kRepeatable | kStale,
      .group = "server",
      .since = "8.6.0",
      .tips = "nondeterministic_output request_policy:special response_policy:special"},
     hotkeys_live},
    {{.name = "reset",
      .arity = 2,
      .flags = kAdmin | kNoScript,
      .group = "server",
      .since = "8.6.0",
      .tips = "request_policy:special"},
     hotkeys_reset},
    {{.name = "start",
      .arity = -2,
      .flags = kAdmin | kNoScript,
      .group = "server",
      .since = "8.6.0",
      .tips = "request_policy:special"},
     hotkeys_start},
    {{.name = "stop",
      .arity = 2,
      .flags = kAdmin | kNoScript,
      .group = "server",
      .since = "8.6.0",
      .tips = "request_policy:special"},
     hotkeys_stop},
};

constexpr CommandRow kHotkeysRows[] = {
    {{.name = "hotkeys", .arity = -2, .group = "server", .since = "8.6.0"}, nullptr, kHotkeysSubcommands},
};

constexpr std::string_view kHotkeysReference = R"(
hotkeys
  Finds the keys that take the most CPU time and network bytes
hotkeys|get
  Returns the hottest keys of the current or last tracking session
  O(K), K the keys returned
hotkeys|help
  Lists the subcommands
hotkeys|live cursor
  Returns the hottest keys, commands and clients since the cursor, and tracks them for ten more seconds
hotkeys|reset
  Deletes the results of a tracking session that has stopped
hotkeys|start METRICS metrics=(count [CPU] [NET]) [COUNT k:integer] [DURATION seconds] [SAMPLE ratio:integer] [SLOTS slots=(count slot:integer...)]
  Starts a tracking session
hotkeys|stop
  Stops the tracking session, and keeps its results
)";

}  // namespace

void add_hotkeys_commands(CommandTable& table) { table.add(kHotkeysRows, kHotkeysReference); }

}  // namespace holdfast::node
