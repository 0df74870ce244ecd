#include "sentinel/core/rules/info_parser.h"

#include <algorithm>
#include <iterator>

#include "common/base/text.h"
#include "common/hello/sentinel_id.h"

namespace holdfast::sentinel {

namespace {

// "ip=10.0.0.1,port=6380,state=online,offset=14,lag=0", or before 2.8 "10.0.0.1,6380,online".
std::optional<Endpoint> parse_replica(std::string_view value, bool encrypted) {
  const auto fields = split(value, ',');
  std::string_view host;
  std::optional<uint16_t> port;
  if (value.starts_with("ip=")) {
    for (const auto field : fields) {
      if (field.starts_with("ip=")) host = field.substr(3);
      if (field.starts_with("port=")) port = parse_port(field.substr(5));
      if (field.starts_with("plain_port=") && !encrypted) port = parse_port(field.substr(11));  // behind the other
    }
  } else if (fields.size() >= 2) {
    host = fields[0];
    port = parse_port(fields[1]);
  }
  if (host.empty() || !port) return std::nullopt;
  return Endpoint{std::string(host), *port};
}

// "7.0.15"
bool is_since_6_2(std::string_view version) {
  const auto parts = split(version, '.');
  const auto major = parse_uint64(parts[0]);
  const auto minor = parts.size() > 1 ? parse_uint64(parts[1]) : 0;
  return major && minor && (*major > 6 || (*major == 6 && *minor >= 2));
}

// "...,lag=0": whole seconds. 0 where the line has none.
Seconds parse_lag(std::string_view value) {
  for (const auto field : split(value, ',')) {
    if (field.starts_with("lag="))
      return Seconds(std::min<uint64_t>(parse_uint64(field.substr(4)).value_or(0), 1U << 30));
  }
  return Seconds(0);
}

// The word and a number: "slave0", "db15".
bool is_numbered(std::string_view key, std::string_view word) {
  return key.size() > word.size() && key.starts_with(word) &&
         std::all_of(key.begin() + static_cast<ptrdiff_t>(word.size()), key.end(),
                     [](char c) { return c >= '0' && c <= '9'; });
}

bool is_replica_line(std::string_view key) { return is_numbered(key, "slave"); }
bool is_database_line(std::string_view key) { return is_numbered(key, "db"); }

constexpr std::string_view kStates[] = {"starting", "on", "alone", "waiting", "fenced", "following", "unguarded"};

StrictInfo::State parse_state(std::string_view value) {
  return static_cast<StrictInfo::State>(std::ranges::find(kStates, value) - std::begin(kStates));  // else unknown
}

// `key` is without "strict_".
void parse_strict_field(StrictInfo& info, std::string_view key, std::string_view value) {
  if (key == "state") {
    info.state = parse_state(value);
  } else if (key == "missing") {
    info.missing = value;
  } else if (key == "copy") {
    info.copy = RunId::parse(value).value_or(RunId());
  } else if (key == "votes") {
    info.votes = value == "1";
  } else if (key == "promised") {
    info.promised = parse_uint64(value).value_or(0);
  } else if (key == "position") {
    info.position = parse_data_position(value).value_or(DataPosition());
  } else if (key == "record") {
    info.record = parse_group_record(value);
  } else if (key == "voters") {
    info.voters = parse_uint64(value).value_or(0);
  } else if (key == "generation") {
    info.generation = parse_uint64(value).value_or(0);
  } else if (key == "last_records") {
    info.last_records = parse_last_records(value);
  } else if (key == "former_copies") {
    for (const std::string_view word : split(value, ',')) {
      if (const auto id = RunId::parse(word)) info.former_copies.push_back(*id);
    }
  } else if (key == "complete_until") {
    info.complete_until = parse_int64(value).value_or(0);
  } else if (key == "loss_epoch") {
    info.loss.epoch = parse_uint64(value).value_or(0);
  } else if (key == "loss_since") {
    info.loss.since = parse_int64(value).value_or(0);
  } else if (key == "loss_time") {
    info.loss.time = parse_int64(value).value_or(0);
  }
}

// "<sentinel ID>;<name>[;<address>],...", with all words escaped
std::vector<MemberInfo::Watcher> parse_watchers(std::string_view value) {
  std::vector<MemberInfo::Watcher> watchers;
  for (const std::string_view watcher : split(value, ',')) {
    const auto words = split(watcher, ';');
    if (words.size() < 2) continue;
    const auto id = parse_sentinel_id(unescape_word(words[0]).value_or(""));
    const auto address = parse_addresses(words.size() > 2 ? unescape_word(words[2]).value_or("") : "");
    if (id) watchers.push_back({*id, unescape_word(words[1]).value_or(""), address.empty() ? Endpoint() : address[0]});
  }
  return watchers;
}

// "<replication ID>:<offset>"
std::optional<MemberInfo::Write> parse_write(std::string_view value) {
  const auto parts = split(value, ':');
  if (parts.size() != 2) return std::nullopt;
  const auto branch = RunId::parse(parts[0]);
  const auto offset = parse_int64(parts[1]);
  return branch && offset ? std::optional(MemberInfo::Write{*branch, *offset}) : std::nullopt;
}

constexpr uint64_t kHighestNodeEpoch = uint64_t{1} << 61;  // an election must be able to exceed it

constexpr std::string_view kRoleStates[] = {"loading", "unconfirmed", "primary", "handing_over",
                                            "fenced",  "replica",     "holding"};

void parse_member_field(MemberInfo& member, std::string_view key, std::string_view value) {
  if (key == "role_state") {
    member.state = static_cast<MemberInfo::State>(std::ranges::find(kRoleStates, value) - std::begin(kRoleStates));
  } else if (key == "identity") {
    member.identity = parse_identity(value).value_or(Identity());
  } else if (key == "group_members") {
    member.members = parse_addresses(value);
  } else if (key == "holding_replicas") {
    member.holding_replicas = parse_addresses(value);
  } else if (key == "group_sentinels") {
    member.watchers = parse_watchers(value);
  } else if (key == "last_role") {
    member.was_primary = value == "master";
  } else if (key == "lost_write") {
    member.lost_write = parse_write(value);
  } else if (key == "primary_recovery") {
    member.recovering = value == "taking_back";
  }
}

void parse_field(NodeInfo& info, std::string_view key, std::string_view value, bool encrypted) {
  if (key.starts_with("strict_")) {
    if (!info.strict) info.strict.emplace();
    parse_strict_field(*info.strict, key.substr(7), value);
  } else if (key == "write_obstacle") {
    info.obstructed = value != "none";
  } else if (key == "final_strict_epoch") {
    info.final_strict_epoch = parse_uint64(value).value_or(0);
  } else if (key == "run_id") {
    info.run_id = RunId::parse(value);
  } else if (key == "redis_version") {
    info.can_hand_over |= is_since_6_2(value);
  } else if (key == "holdfast_version") {
    info.can_hand_over = true;
  } else if (key == "pulse_links") {
    info.has_pulse = true;
  } else if (key == "role") {
    if (value == "master") info.role = Role::primary;
    if (value == "slave") info.role = Role::replica;
  } else if (is_replica_line(key)) {
    if (auto replica = parse_replica(value, encrypted)) {
      info.replicas.push_back(std::move(*replica));
      info.replica_lags.push_back(parse_lag(value));
    }
  } else if (key == "master_host") {
    info.primary.host = value;
  } else if (key == "master_port") {
    info.primary.port = parse_port(value).value_or(0);
  } else if (key == "master_link_status") {
    info.link_up = iequals(value, "up");
  } else if (key == "master_sync_in_progress") {
    info.syncing = value == "1";
  } else if (key == "master_link_down_since_seconds") {
    const auto seconds = parse_int64(value);
    // Bounded so that no later arithmetic on it can overflow.
    if (seconds && *seconds >= 0) info.link_down_for = Seconds(std::min<int64_t>(*seconds, int64_t{1} << 30));
  } else if (key == "uptime_in_seconds") {
    info.uptime = Seconds(std::clamp<int64_t>(parse_int64(value).value_or(0), 0, int64_t{1} << 30));
  } else if (key == "slave_priority") {
    if (const auto priority = parse_int64(value)) {
      info.priority = static_cast<int32_t>(std::clamp<int64_t>(*priority, INT32_MIN, INT32_MAX));
    }
  } else if (key == "config_replica_priority") {
    // A primary with priority 0 may be the only node with the data, so it only ranks last.
    const int64_t priority = parse_int64(value).value_or(100);
    info.priority_as_primary = priority > 0 && priority < INT32_MAX ? static_cast<int32_t>(priority) : INT32_MAX;
  } else if (key == "slave_repl_offset") {
    info.offset = parse_uint64(value).value_or(0);
  } else if (key == "master_repl_offset") {
    info.primary_offset = parse_uint64(value).value_or(0);
  } else if (key == "master_replid") {
    info.replication_id = RunId::parse(value);
  } else if (key == "master_replid2") {
    info.previous_id = RunId::parse(value);
    if (info.previous_id && info.previous_id->is_zero()) info.previous_id.reset();
  } else if (key == "loaded_replid") {
    info.loaded_id = RunId::parse(value);
  } else if (key == "second_repl_offset") {
    info.fork_offset = parse_uint64(value).value_or(0);
  } else if (key == "isolated_primary_timeout") {
    info.isolation_timeout = Millis(std::min<uint64_t>(parse_uint64(value).value_or(0), uint64_t{1} << 40));
  } else if (key == "loading") {
    info.loading = value != "0";
  } else if (key == "rdb_last_load_keys_loaded") {
    info.keys_loaded = parse_uint64(value);
  } else if (key == "rdb_changes_since_last_save") {
    info.changes = parse_uint64(value);
  } else if (key == "rdb_last_save_time") {
    info.last_save = parse_uint64(value);
  } else if (key == "aof_enabled") {
    info.logs_writes = value != "0";
  } else if (key == "rdb_last_bgsave_status" || key == "aof_last_write_status") {
    info.disk_fails |= value == "err";
  } else if (is_database_line(key) && value.starts_with("keys=")) {
    const auto keys = value.substr(5);
    info.keys += std::min<uint64_t>(parse_uint64(keys.substr(0, keys.find(','))).value_or(0), uint64_t{1} << 48);
  } else if (key == "replica_announced") {
    info.announced = value != "0";
  }
}

}  // namespace

std::string_view name_of(StrictInfo::State state) {
  return state == StrictInfo::State::unknown ? std::string_view("unknown") : kStates[static_cast<size_t>(state)];
}

std::vector<Endpoint> parse_addresses(std::string_view value) {
  constexpr size_t kMostAddresses = 256;
  std::vector<Endpoint> addresses;
  for (const std::string_view address : split(value, ',')) {
    const size_t colon = address.rfind(':');
    if (colon == std::string_view::npos || addresses.size() == kMostAddresses) continue;
    std::string_view host = address.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    const auto port = parse_port(address.substr(colon + 1));
    if (port && !host.empty()) addresses.push_back({std::string(host), *port});
  }
  return addresses;
}

// Each line is compared with about 60 names. Inlined, most of those comparisons test only a length.
[[gnu::flatten]] NodeInfo parse_info(std::string_view text, bool encrypted) {
  NodeInfo info;
  MemberInfo member;
  size_t start = 0;
  while (start < text.size()) {
    size_t end = text.find('\n', start);
    if (end == std::string_view::npos) end = text.size();
    std::string_view line = text.substr(start, end - start);
    start = end + 1;
    if (line.ends_with('\r')) line.remove_suffix(1);
    if (const size_t colon = line.find(':'); colon != std::string_view::npos && line.front() != '#') {
      const std::string_view key = line.substr(0, colon), value = line.substr(colon + 1);
      parse_field(info, key, value, encrypted);
      parse_setting(info.settings, key, value);
      parse_write_wait(info.waits, key, value);
      parse_member_field(member, key, value);
    }
  }
  const bool is_sound = !member.identity.run.is_zero() && member.identity.epoch < kHighestNodeEpoch;
  if (member.state != MemberInfo::State::unknown && is_sound) info.member = std::move(member);
  if (info.member) parse_setting(info.settings, "site_name", info.member->identity.site);
  // An unconfirmed node tells its clients that it is loading, although it has its data.
  if (info.member && info.member->state == MemberInfo::State::unconfirmed) info.loading = false;
  return info;
}

}  // namespace holdfast::sentinel
