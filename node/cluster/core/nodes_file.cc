#include "node/cluster/core/nodes_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "common/base/text.h"
#include "node/cluster/core/reports.h"
#include "node/cluster/core/slot_states.h"

namespace holdfast::cluster {

namespace {

using namespace node_flag;  // NOLINT(google-build-using-namespace)

constexpr std::pair<std::string_view, uint16_t> kFlagNames[] = {
    {"master", kPrimary},      {"slave", kReplica},    {"fail?", kSuspected},      {"fail", kFailed},
    {"handshake", kHandshake}, {"noaddr", kNoAddress}, {"nofailover", kNoFailover}};

std::optional<uint16_t> port_number(std::string_view text) {
  const auto number = parse_uint64(text);
  if (!number || *number > 65535) return std::nullopt;
  return static_cast<uint16_t>(*number);
}

std::optional<uint16_t> slot_number(std::string_view text) {
  const auto number = parse_uint64(text);
  if (!number || *number >= kSlots) return std::nullopt;
  return static_cast<uint16_t>(*number);
}

WallTime time_of(uint64_t unix_ms) {
  return from_unix_ms(static_cast<int64_t>(std::min<uint64_t>(unix_ms, INT64_MAX)));
}

// Reads one name=value after a member's address, and skips what is unknown or invalid. The name of the second port says
// of which kind the first one is.
void read_field(std::string_view field, bool tls_bus, Member& member) {
  const size_t equals = field.find('=');
  if (equals == std::string_view::npos) return;
  const std::string_view name = field.substr(0, equals), value = field.substr(equals + 1);
  const uint16_t port = port_number(value).value_or(0);
  if (name == "tls-port" || name == "tcp-port") {
    member.address.other_port = port;
    if ((name == "tls-port") == tls_bus) std::swap(member.address.port, member.address.other_port);
  } else if (name == "shard-id") {
    member.shard = NodeId::parse(value).value_or(NodeId());
  } else if (name == "client-ipv4") {
    member.client.ipv4 = value;
  } else if (name == "client-ipv6") {
    member.client.ipv6 = value;
  } else if (name == "client-tcp-port") {
    member.client.port = port;
  } else if (name == "client-tls-port") {
    member.client.tls_port = port;
  }
}

// Redis 7.2 and Valkey refuse a file with a field that they do not know, so this writes only theirs.
std::string address_text(const Table& table, const Member& member, bool tls_bus) {
  const Address& at = member.address;
  std::string text = fmt::format("{}:{}@{},{},{}={},shard-id={}", at.ip, at.port, at.bus_port, member.hostname,
                                 tls_bus ? "tcp-port" : "tls-port", at.other_port, table.shard_of(member).view());
  const ClientAddress& client = member.client;
  if (!client.ipv4.empty()) text += ",client-ipv4=" + client.ipv4;
  if (!client.ipv6.empty()) text += ",client-ipv6=" + client.ipv6;
  if (client.port != 0) text += fmt::format(",client-tcp-port={}", client.port);
  if (client.tls_port != 0) text += fmt::format(",client-tls-port={}", client.tls_port);
  return text;
}

// ip:port@bus,hostname,name=value...; the bus port may be missing, then it is 10000 above.
bool read_address(std::string_view text, bool tls_bus, Member& member) {
  const std::vector<std::string_view> parts = split(text, ',');
  std::string_view address = parts[0];
  if (parts.size() > 1 && parts[1].find('=') == std::string_view::npos) member.hostname = parts[1];
  std::optional<uint16_t> bus;
  if (const size_t at = address.rfind('@'); at != std::string_view::npos) {
    bus = port_number(address.substr(at + 1));
    if (!bus) return false;
    address = address.substr(0, at);
  }
  const size_t colon = address.rfind(':');
  if (colon == std::string_view::npos) return false;
  const auto port = port_number(address.substr(colon + 1));
  if (!port) return false;
  member.address = {.ip = std::string(address.substr(0, colon)),
                    .port = *port,
                    .other_port = 0,
                    .bus_port = bus.value_or(static_cast<uint16_t>(*port == 0 ? 0 : *port + 10000))};
  for (const std::string_view field : parts) read_field(field, tls_bus, member);
  return true;
}

bool read_flags(std::string_view text, Member& member, bool& is_me) {
  for (const std::string_view name : split(text, ',')) {
    if (name == "myself") {
      is_me = true;
      continue;
    }
    const auto* const known = std::ranges::find(kFlagNames, name, &std::pair<std::string_view, uint16_t>::first);
    // Later versions may have more.
    if (known != std::end(kFlagNames)) member.flags |= known->second;
  }
  if (is_me) member.flags |= kMyself;
  return true;
}

// 5, 5-9
bool read_range(std::string_view text, SlotSet& slots) {
  const size_t dash = text.find('-');
  const auto first = slot_number(text.substr(0, dash));
  const auto last = dash == std::string_view::npos ? first : slot_number(text.substr(dash + 1));
  if (!first || !last || *first > *last) return false;
  for (unsigned slot = *first; slot <= *last; ++slot) slots.add(slot);
  return true;
}

// 5, 5-9, [5->-id], [5-<-id]
bool read_slots(std::string_view text, Member& member, SavedNodes& saved) {
  if (text.starts_with('[')) {
    if (!text.ends_with(']') || text.size() < 4) return false;
    text = text.substr(1, text.size() - 2);
    const size_t dash = text.find('-');
    if (dash == std::string_view::npos || dash + 3 > text.size()) return false;
    const auto slot = slot_number(text.substr(0, dash));
    const auto other = NodeId::parse(text.substr(dash + 3));
    const std::string_view arrow = text.substr(dash, 3);
    if (!slot || !other || (arrow != "->-" && arrow != "-<-")) return false;
    saved.open_slots.push_back({.slot = *slot, .other = *other, .importing = arrow == "-<-"});
    return true;
  }
  return read_range(text, member.slots);
}

bool read_member(const std::vector<std::string_view>& words, bool tls_bus, SavedNodes& saved) {
  if (words.size() < 8) return false;
  const auto id = NodeId::parse(words[0]);
  const auto epoch = parse_uint64(words[6]);
  Member member;
  bool is_me = false;
  if (!id || !epoch || !read_address(words[1], tls_bus, member) || !read_flags(words[2], member, is_me)) return false;
  member.id = *id;
  member.config_epoch = *epoch;
  if (words[3] != "-") {
    member.primary = NodeId::parse(words[3]);
    if (!member.primary) return false;
  }
  if (!member.is_replica()) member.primary.reset();
  for (size_t i = 8; i < words.size(); ++i) {
    if (!read_slots(words[i], member, saved)) return false;
  }
  if (is_me) {
    if (!saved.myself.is_zero()) return false;
    saved.myself = *id;
  }
  saved.members.push_back(std::move(member));
  return true;
}

bool read_variables(const std::vector<std::string_view>& words, SavedNodes& saved) {
  if (words.size() % 2 == 0) return false;
  for (size_t i = 1; i < words.size(); i += 2) {
    const auto value = parse_uint64(words[i + 1]);
    if (words[i] == "currentEpoch") {
      if (!value) return false;
      saved.current_epoch = *value;
    } else if (words[i] == "lastVoteEpoch") {
      if (!value) return false;
      saved.last_vote_epoch = *value;
    } else if (words[i] == "primaryHeard" && value) {
      saved.own.primary_heard = time_of(*value);
    } else if (words[i] == "replaceableUntil" && value) {
      saved.own.replaceable_until = time_of(*value);
    } else if (words[i] == "importedAt" && value) {
      saved.own.imported_at = time_of(*value);
    } else if (words[i] == "imported" || words[i] == "offered") {
      SlotSet& slots = words[i] == "imported" ? saved.own.imported : saved.own.offered;
      for (const std::string_view range : split(words[i + 1], ',')) {
        if (!read_range(range, slots)) return false;
      }
    } else if (words[i] == "openSlots") {
      for (const SetSlot& open : parse_slot_states(words[i + 1]).slots) {
        const bool importing = open.to == SetSlot::To::importing;
        if (importing || open.to == SetSlot::To::migrating)
          saved.open_slots.push_back({open.slot, open.node, importing});
      }
    } else if (words[i] == "hadKeys" && value) {
      saved.own.had_keys = *value != 0;
    }
  }
  return true;
}

// Each slot has one owner, a primary; each member one line.
bool agrees_with_itself(const SavedNodes& saved) {
  SlotSet owned;
  std::set<NodeId> ids;
  for (const Member& member : saved.members) {
    if (!ids.insert(member.id).second) return false;
    bool twice = member.is_replica() && !member.slots.empty();
    member.slots.for_each([&](unsigned slot) {
      twice = twice || owned.has(slot);
      owned.add(slot);
    });
    if (twice) return false;
  }
  return true;
}

std::string range_list(const SlotSet& slots) {
  std::string text;
  slots.for_each_range(
      [&](unsigned first, unsigned last) { text += fmt::format("{}{}-{}", text.empty() ? "" : ",", first, last); });
  return text;
}

}  // namespace

Result<SavedNodes> read_nodes(std::string_view text, bool tls_bus) {
  SavedNodes saved;
  bool has_variables = false;
  size_t number = 0;
  for (std::string_view line : split(text, '\n')) {
    ++number;
    if (line.ends_with('\r')) line.remove_suffix(1);
    std::vector<std::string_view> words = split(line, ' ');
    std::erase(words, std::string_view());
    if (words.empty()) continue;
    has_variables |= words[0] == "vars" && std::ranges::count(words, "lastVoteEpoch") > 0;
    const bool good = words[0] == "vars" ? read_variables(words, saved) : read_member(words, tls_bus, saved);
    if (!good) return fail("line {} cannot be read: {}", number, in_quotes(line.substr(0, 200)));
  }
  // A node that believed the remains would forget its votes, its peers or some of its slots.
  if (!has_variables) {
    return fail(
        "the file is truncated, because it does not end with a complete vars line. Restore it, or delete it and add "
        "this node to its cluster again");
  }
  if (saved.myself.is_zero()) return fail("no line says which node this is (myself)");
  if (!agrees_with_itself(saved)) return fail("a node or a slot is in it twice");
  return saved;
}

std::string nodes_file(const Table& table, const OwnVariables& own, bool tls_bus) {
  std::string text;
  for (const auto& [id, member] : table.members()) {
    if (member.has(kHandshake)) continue;
    Member saved = member;
    if (member.former) {  // a restart tries it again
      saved.address = *member.former;
      saved.flags &= static_cast<uint16_t>(~kNoAddress);
    }
    if (own.claims_in_doubt && id == table.myself().id) saved.slots = SlotSet();
    const std::string line = node_line(table, saved, address_text(table, saved, tls_bus));
    text += line.substr(0, member.is_replica() ? line.find(" [") : std::string::npos) + "\n";
  }
  text += fmt::format("vars currentEpoch {} lastVoteEpoch {}", table.current_epoch(), table.last_vote_epoch());
  if (own.primary_heard) text += fmt::format(" primaryHeard {}", to_unix_ms(*own.primary_heard));
  // A replica keeps these out of its own line, where Redis would load them and never close them.
  if (table.myself().is_replica() && !open_slots_of(table).empty()) {
    text += " openSlots " + slot_states_text({.slots = open_slots_of(table)});
  }
  if (own.had_keys) text += " hadKeys 1";
  if (own.replaceable_until) text += fmt::format(" replaceableUntil {}", to_unix_ms(*own.replaceable_until));
  if (!own.imported.empty()) {
    text += fmt::format(" importedAt {} imported {}", to_unix_ms(own.imported_at), range_list(own.imported));
    if (!own.offered.empty()) text += " offered " + range_list(own.offered);
  }
  return text + "\n";
}

}  // namespace holdfast::cluster
