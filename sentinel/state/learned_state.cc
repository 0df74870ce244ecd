#include "sentinel/state/learned_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "common/base/endpoint.h"
#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/config/tokenizer.h"
#include "sentinel/model/host_names.h"
#include "sentinel/model/join_options.h"
#include "sentinel/state/sentinel_lines.h"
#include "sentinel/state/vote_journal.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kLastLearnedLine = "# complete";

// A sentinel usually saves the address to which a configured name has resolved.
bool may_be_same_node(const Endpoint& a, const Endpoint& b) {
  return a.port == b.port && (a.host == b.host || is_ip_address(a.host) != is_ip_address(b.host));
}

bool may_be_member(const PersistentPrimary& group, const Endpoint& node) {
  return may_be_same_node(group.address, node) ||
         std::ranges::any_of(group.replicas, [&](const Endpoint& replica) { return may_be_same_node(replica, node); });
}

// Until the first election, the configuration says where the primary is, so that a wrong address can be corrected.
// Afterwards it only says where the primary once was.
void add_learned(PersistentPrimary& group, const PersistentPrimary& learned, std::vector<std::string>& warnings) {
  group.leader_epoch = std::max(group.leader_epoch, learned.leader_epoch);
  const bool joined = group.address == no_primary();
  if (group.config_epoch > learned.config_epoch || (!joined && learned.address == no_primary())) return;
  const bool known = joined || may_be_member(learned, group.address);
  if (joined || learned.config_epoch != Epoch{} || learned.record) {
    if (!known) {
      warnings.push_back(fmt::format(
          "The configured address {}:{} is not a known member of {}, so this sentinel continues with the primary {}:{} "
          "from its state-dir. To monitor the configured address instead, run SENTINEL REMOVE {} and restart.",
          group.address.host, group.address.port, group.name, learned.address.host, learned.address.port, group.name));
    }
    group.address = learned.address;
  } else if (!may_be_same_node(group.address, learned.address)) {
    return;
  }
  group.config_epoch = learned.config_epoch;
  group.replicas = learned.replicas;
  group.sentinels = learned.sentinels;
  if (!group.record || !learned.record || !group.record->newer_than(*learned.record)) group.record = learned.record;
}

}  // namespace

PersistentState learned_part(const PersistentState& state) {
  PersistentState learned = state;
  learned.globals = {.resolve_hostnames = state.globals.resolve_hostnames};
  for (PersistentPrimary& group : learned.primaries) {
    group.settings = {.quorum = group.settings.quorum, .quorum_is_majority = group.settings.quorum_is_majority};
  }
  return learned;
}

PersistentState settings_part(const PersistentState& state) {
  PersistentState settings{.globals = state.globals};
  for (const PersistentPrimary& group : state.primaries) {
    settings.primaries.push_back({.name = group.name, .settings = group.settings});
  }
  normalize(settings);
  return settings;
}

std::string text_of_learned(const PersistentState& learned) {
  std::string text = "# holdfast-sentinel keeps what it has learned here. Do not copy this file to another sentinel.\n";
  for (const StateLine& line : write_sentinel_lines(learned)) {
    if (line.append) text += fmt::format("sentinel {}\n", config::write_line(line.words));
  }
  return fmt::format("{}{}\n", text, kLastLearnedLine);
}

Result<PersistentState> parse_learned(std::string_view text) {
  if (!trim(text).ends_with(kLastLearnedLine)) return fail("its last line is missing");
  std::vector<LineWords> lines;
  for (const std::string_view line : config::split_lines(text)) {
    const auto words = config::split_line(line);
    if (words && words->empty()) continue;
    if (!words || words->front() != "sentinel") return fail("it has a line that is not a sentinel directive");
    lines.emplace_back(words->begin() + 1, words->end());
  }
  auto state = read_sentinel_lines(lines);
  if (!state) return fail("{}", state.error().front().text);
  return std::move(*state);
}

Result<PersistentState> with_learned(PersistentState configured, const PersistentState& learned,
                                     std::vector<std::string>& warnings) {
  if (configured.run_id.is_zero()) configured.run_id = learned.run_id;
  configured.current_epoch = std::max(configured.current_epoch, learned.current_epoch);
  std::map<std::string_view, const PersistentPrimary*> unused;
  for (const PersistentPrimary& group : learned.primaries) unused[group.name] = &group;
  for (PersistentPrimary& group : configured.primaries) {
    if (const auto found = unused.extract(group.name)) {
      add_learned(group, *found.mapped(), warnings);
    } else {
      // The sentinel may have voted for this group before it was removed from the configuration.
      group.leader_epoch = std::max(group.leader_epoch, learned.current_epoch);
    }
    if (!configured.globals.resolve_hostnames && !is_ip_address(group.address.host)) {
      return fail("the primary of {} is known by the name {}. Add the line 'sentinel resolve-hostnames yes'",
                  group.name, group.address.host);
    }
  }
  for (const auto& [name, group] : unused) {
    warnings.push_back(
        fmt::format("The group {} is not in the configuration, so this sentinel no longer monitors it.", name));
  }
  return configured;
}

}  // namespace holdfast::sentinel
