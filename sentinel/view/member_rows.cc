#include "sentinel/view/member_rows.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/page/words.h"
#include "sentinel/view/seats.h"

namespace holdfast::sentinel {

namespace {

using Kind = Contact::Kind;
using enum Recovers;

constexpr uint64_t kFullDiskBytes = 1 << 20;
constexpr std::string_view kNodePart = "node", kSentinelPart = "sentinel", kBothParts = "member";

// A process under examination.
struct Subject {
  const MonitoredPrimaryFacts& group;
  const Seat& seat;
  std::string_view part;  // kBothParts stands for the node and the sentinel, if they have the same problem.
  const Seat::Process& process;

  // Returns "the node on db3", or "the node at 10.0.0.3:6379" if the seat is named after the process.
  std::string title() const {
    const std::string address = address_text(process.address);
    return seat.name == address || seat.name != seat.host ? fmt::format("the {} at {}", part, address)
                                                          : fmt::format("the {} on {}", part, seat.name);
  }
  std::string capital_title() const { return "T" + title().substr(1); }
  std::string ports() const {
    if (part != kBothParts) return fmt::format("port {}", process.address.port);
    return fmt::format("ports {} and {}", seat.node->address.port, seat.sentinel->address.port);
  }
  std::string host() const {
    return seat.host == process.address.host ? seat.host : fmt::format("{} ({})", seat.host, process.address.host);
  }
  std::string processes() const {
    return part == kBothParts ? "the node and the sentinel" : fmt::format("the {}", part);
  }
  const AddressFacts& facts() const {
    static const AddressFacts none;
    const auto found =
        process.contact == nullptr ? group.addresses.end() : group.addresses.find(process.contact->address);
    return found == group.addresses.end() ? none : found->second;
  }
  const InstanceFacts* instance() const {
    const auto found = std::ranges::find(group.instances, process.address, &InstanceFacts::address);
    return found == group.instances.end() ? nullptr : &*found;
  }

  MemberProblem outage(std::string_view code, std::string state, std::string cause, std::string next_step,
                       Recovers recovers = needs_operator) const {
    return {part, code, std::move(state), std::move(cause), std::move(next_step), recovers, true};
  }
  MemberProblem fault(std::string_view code, std::string state, std::string cause, std::string next_step,
                      Recovers recovers = by_itself) const {
    return {part, code, std::move(state), std::move(cause), std::move(next_step), recovers, false};
  }
};

MemberProblem wrong_program(const Subject& s, std::string_view evidence) {
  return s.outage(
      s.part == kSentinelPart ? "not_a_sentinel" : "not_a_node", "wrong program",
      fmt::format("Something other than {} has {} of {}: {}.", s.processes(), s.ports(), s.host(), evidence),
      fmt::format("Move that program to another port and start {}, or correct the {}.", s.processes(),
                  s.group.report.size ? "entry in group-members" : "address"));
}

MemberProblem refused(const Subject& s) {
  return s.outage(
      "refused", "refused", fmt::format("{} refuses connections to {}.", s.host(), s.ports()),
      fmt::format(
          "Start {} on {}. If that is not the cause, check the server log, the bind option and the firewall there.",
          s.processes(), s.seat.host),
      when_members_return);
}

MemberProblem unreachable(const Subject& s) {
  return s.outage("no_reply", "no reply", fmt::format("{} does not reply on {}.", s.host(), s.ports()),
                  fmt::format("Check that {} is the right host and is running, and that its firewall allows {}.",
                              s.seat.host, s.ports()),
                  when_members_return);
}

MemberProblem mute(const Subject& s) {
  return s.outage(
      "no_reply", "no reply", fmt::format("{} accepts connections to {}, but does not reply.", s.host(), s.ports()),
      fmt::format("Check whether {} on {} has hung, or whether another program, such as a proxy, has taken its port.",
                  s.part == kBothParts ? "a server" : s.processes(), s.seat.host),
      when_members_return);
}

std::optional<MemberProblem> rejection(const Subject& s, const std::string& error) {
  if (error.empty() || error.starts_with("MISCONF") || error.starts_with("BUSY")) return std::nullopt;
  if (error.starts_with("WRONGPASS") || error.starts_with("NOAUTH") || error == "ERR invalid password") {
    return s.outage("wrong_password", "wrong password",
                    fmt::format("{} rejects this sentinel's password on {}.", s.host(), s.ports()),
                    s.group.report.size ? fmt::format("Give {} and this host the same password file.", s.seat.host)
                    : s.part == kNodePart
                        ? "Correct auth-user and auth-pass with SENTINEL SET, or the password of the node."
                        : "Give all sentinels the same requirepass, or set sentinel-user and sentinel-pass.");
  }
  if (error.starts_with("NOPERM")) {
    return s.outage("no_permission", "no permission",
                    fmt::format("{} denies this sentinel a command on {}: {}.", s.host(), s.ports(), error),
                    fmt::format("Grant that permission to the sentinels' user on {}.", s.seat.host));
  }
  if (error.starts_with("Protocol error")) return wrong_program(s, "it does not speak the Redis protocol");
  if (error.contains("TLS")) {
    return s.outage(
        "tls", "TLS error", fmt::format("This sentinel cannot talk to {} on {}: {}.", s.host(), s.ports(), error),
        fmt::format("Check that {} and this host both use TLS or both do not, and check their certificates.",
                    s.seat.host));
  }
  return s.outage(
      "error_reply", "error",
      fmt::format("{} replies with an error on {}: {}", s.host(), s.ports(),
                  error.ends_with('.') ? error : error + '.'),
      fmt::format("Check the server log on {}, and that no other program, such as a proxy, has taken the port.",
                  s.seat.host));
}

// Returns why this sentinel cannot talk to the process. The node and the sentinel of a member often share this problem.
std::optional<MemberProblem> connection_problem(const Subject& s) {
  const Contact* contact = s.process.contact;
  if (s.part == kSentinelPart && s.seat.has_this_sentinel) return std::nullopt;
  if (contact == nullptr) return std::nullopt;
  if (!contact->connected && s.facts().refuses_connections) return refused(s);
  if (auto problem = rejection(s, contact->error)) return problem;
  if (!contact->error.empty() && contact->connected) return std::nullopt;  // The node's condition explains it.
  if (const InstanceFacts* instance = s.instance();
      contact->replies || (instance != nullptr && instance->troubles.busy))
    return std::nullopt;
  return contact->connected ? mute(s) : unreachable(s);
}

std::optional<MemberProblem> identity_problem(const Subject& s) {
  const Contact* contact = s.process.contact;
  const std::string& group = s.group.name;
  if (!s.process.same_as.empty()) {
    return wrong_program(
        s, fmt::format("it leads to the {} of {}, as a proxy or a repeated address would", s.part, s.process.same_as));
  }
  if (const std::string& error = s.facts().member_error; !error.empty() && contact->connected && !contact->identified) {
    if (error.starts_with("NOPERM")) return rejection(s, error);
    return s.outage("not_a_sentinel", "wrong program",
                    fmt::format("The program on {} of {} is not a sentinel of the group {}. It replies: {}", s.ports(),
                                s.host(), group, error),
                    fmt::format("Check group-name in the sentinel's config file on {}, and the ports in group-members.",
                                s.seat.host));
  }
  if (contact == nullptr || (!contact->identified && contact->kind != Kind::other_group)) {
    return s.fault("connecting", "connecting", fmt::format("This sentinel is connecting to {}.", s.title()), "");
  }
  switch (contact->kind) {
    case Kind::other_program:
      return wrong_program(s, "its INFO is not that of a data node");
    case Kind::not_joined:
      return s.outage("not_joined", "not joined",
                      fmt::format("{} is not a Holdfast node with group-name.", s.capital_title()),
                      fmt::format("Add group-name {} and group-members to its config file, and restart it.", group));
    case Kind::other_name:
      return s.outage(
          "other_group", "other group",
          fmt::format("{} has the group-name {} instead of {}.", s.capital_title(), contact->group_name, group),
          "Correct its group-name, or the entry in group-members.");
    case Kind::other_group:
      return s.outage("other_group", "other group",
                      fmt::format("{} belongs to another group, or has other group-members.", s.capital_title()),
                      "Check that this is the right address, and that all members have the same group-members.",
                      unknown);
    case Kind::not_admitted:
    case Kind::does_not_admit:
      return s.outage("not_admitted", "not admitted",
                      contact->kind == Kind::not_admitted
                          ? fmt::format("This sentinel does not admit {}.", s.title())
                          : fmt::format("{} does not admit this sentinel.", s.capital_title()),
                      "Check that all members have the same group-members and group-size.", unknown);
    case Kind::searched:
      if (s.group.address.port == 0) return std::nullopt;
      return s.fault("joining", "joining",
                     fmt::format("{} has been found, and is joining the group.", s.capital_title()), "");
    default:
      return std::nullopt;
  }
}

std::optional<MemberProblem> disk_problem(const Subject& s, const metrics::NodeCondition* node) {
  const std::string& error = s.process.contact->error;
  const bool fails = error.starts_with("MISCONF") || (node != nullptr && !(node->log_ok && node->last_save_ok)) ||
                     (node != nullptr && node->aof_base_missing && !node->last_rewrite_ok);
  const bool saves = node != nullptr && (fails || node->logs_writes);
  if (error.contains("No space left") || (saves && node->disk_free_bytes.value_or(kFullDiskBytes) < kFullDiskBytes)) {
    return s.fault("disk_full", "disk full", fmt::format("The disk of {} is full.", s.title()),
                   fmt::format("Free some space in the data directory on {}, or enlarge its volume.", s.seat.host),
                   needs_operator);
  }
  if (!fails) return std::nullopt;
  return s.fault("disk_error", "disk error", fmt::format("{} cannot write its data files.", s.capital_title()),
                 fmt::format("Check the free space, the permissions and the server log on {}.", s.seat.host),
                 needs_operator);
}

std::optional<MemberProblem> replication_problem(const Subject& s, const metrics::NodeCondition& node,
                                                 const InstanceFacts& instance) {
  const Contact& contact = *s.process.contact;
  const std::string title = s.capital_title();
  if (instance.membership == "holding") {
    return s.fault("holding", "holding data",
                   fmt::format("{} has data that a sync would destroy, so it does not replicate.", title),
                   "Read hold_reason in its INFO and its server log, which say how to continue.", needs_operator);
  }
  // Without a primary, no replica can be in sync, and saying so would only hide the cause.
  const InstanceFacts& primary = s.group.instances.front();
  if (contact.kind == Kind::primary || s.group.address.port == 0 || !primary.up || !primary.answers)
    return std::nullopt;
  if (node.syncing) return s.fault("syncing", "full sync", fmt::format("{} is copying the primary's data.", title), "");
  if (!contact.follows_primary) {
    return s.fault(
        "not_replicating", "not replicating", fmt::format("{} is not connected to the primary.", title),
        fmt::format("If this lasts, check the server log on {}, its masterauth, and that it reaches the primary.",
                    s.seat.host),
        when_members_return);
  }
  if (contact.vote == Contact::Vote::lacks_strict_mode) {
    return s.fault("not_strict", "not strict",
                   fmt::format("{} does not use strict mode, so it cannot take over.", title),
                   "Set strict-mode yes on it, and in its config file.", needs_operator);
  }
  if (contact.vote != Contact::Vote::pending) return std::nullopt;
  return s.fault("not_a_voter", "not a voter yet", fmt::format("{} replicates, but is not a voter yet.", title), "");
}

void add_node_problems(std::vector<MemberProblem>& problems, const Subject& s) {
  const metrics::NodeCondition* node = s.facts().condition.get();
  const std::string title = s.capital_title();
  const std::optional<MemberProblem> disk = disk_problem(s, node);
  if (disk) problems.push_back(*disk);
  if (node != nullptr && node->loading) {
    const std::string percent = node->loading_progress ? fmt::format(" ({:.0f} %)", *node->loading_progress * 100) : "";
    return problems.push_back(
        s.fault("loading", "loading", fmt::format("{} is loading its data{}.", title, percent), ""));
  }
  const InstanceFacts* instance = s.instance();
  if (instance == nullptr) return;
  const NodeTroubles& troubles = instance->troubles;
  if (troubles.busy || s.process.contact->error.starts_with("BUSY")) {
    const std::string phrase = troubles.busy ? "has been " + troubles.state_phrase() : "is busy with a script";
    return problems.push_back(s.fault("busy", "busy", fmt::format("{} {}.", title, phrase),
                                      "Wait for the command, or stop a script with SCRIPT KILL.", unknown));
  }
  if (disk && troubles.sick) problems.back().cause += " It " + troubles.warnings().front();
  // A primary whose writes wait for its first AOF looks sick, but its disk and its load are not to blame.
  if (node != nullptr && node->aof_base_missing && s.group.strict && !disk) {
    problems.push_back(s.fault(
        "writing_aof", "writing its AOF",
        fmt::format("{} is writing its AOF, and cannot accept writes without a replica until then.", title), ""));
  } else if (troubles.sick && !disk) {
    problems.push_back(s.fault("sick", "slow", fmt::format("{} {}", title, troubles.warnings().front()),
                               fmt::format("Check the disk and the load of {}.", s.seat.host), unknown));
  }
  if (node == nullptr) return;
  if (node->memory_full && s.process.contact->kind == Kind::primary) {
    problems.push_back(s.fault("memory_full", "memory full", fmt::format("{} has reached its memory limit.", title),
                               "Delete keys, or raise maxmemory on every node.", needs_operator));
  }
  if (auto problem = replication_problem(s, *node, *instance)) problems.push_back(std::move(*problem));
  if (!troubles.differences.empty()) {
    const std::string warning = differences_warning(troubles.differences);
    const size_t remedy = warning.rfind("would change. ") + std::string_view("would change. ").size();
    problems.push_back(s.fault("settings_differ", "other settings",
                               fmt::format("{} {}", title, warning.substr(0, remedy - 1)), warning.substr(remedy),
                               needs_operator));
  }
}

void add_sentinel_problems(std::vector<MemberProblem>& problems, const Subject& s) {
  if (s.seat.has_this_sentinel) {
    if (!s.group.tilt) return;
    return problems.push_back(s.fault(
        "tilt", "in TILT mode", "This sentinel stalled or its clock jumped, so it starts no failovers for now.", ""));
  }
  // The peers of a joined group report what they reach. In a classic group, their hellos show it.
  const InstanceFacts* instance = s.instance();
  const auto misses_live_node = [&](const InstanceFacts::Sight& sight) {
    const auto node = std::ranges::find(s.group.instances, sight.node, &InstanceFacts::address);
    return sight.reaches == false && node != s.group.instances.end() && node->up && node->answers;
  };
  const bool misses = s.group.report.size
                          ? s.process.contact->is_catching_up
                          : instance != nullptr && std::ranges::any_of(instance->sees, misses_live_node);
  if (!misses) return;
  problems.push_back(s.fault("partial_view", "partial view",
                             fmt::format("{} does not see all that this sentinel sees.", s.capital_title()),
                             fmt::format("If this lasts, check the status on {}.", s.seat.host), when_members_return));
}

MemberProblem gap_problem(const MonitoredPrimaryFacts& group, const Seat& seat) {
  if (seat.gap == Seat::Gap::unlisted) {
    return {kBothParts,
            "unlisted",
            "not found",
            fmt::format("group-size is {}, but group-members leads to fewer members.", *group.report.size),
            "Start the missing member so that DNS lists it, or add it to group-members.",
            when_members_return};
  }
  if (seat.gap == Seat::Gap::looking_up) {
    return {kBothParts,
            "unresolved",
            "looking up",
            fmt::format("DNS has not replied for {} yet.", seat.host),
            "If this lasts, check the name servers of this host.",
            unknown};
  }
  return {kBothParts,
          "unresolved",
          "unknown name",
          fmt::format("The name {} does not resolve.", seat.host),
          fmt::format("Correct the name in group-members, or add {} to DNS.", seat.host),
          when_members_return};
}

std::vector<MemberProblem> problems_of(const MonitoredPrimaryFacts& group, const Seat& seat) {
  if (seat.gap != Seat::Gap::none) return {gap_problem(group, seat)};
  const auto node = seat.node ? connection_problem({group, seat, kNodePart, *seat.node}) : std::nullopt;
  const auto sentinel = seat.sentinel ? connection_problem({group, seat, kSentinelPart, *seat.sentinel}) : std::nullopt;
  if (node && sentinel && node->code == sentinel->code)
    return {*connection_problem({group, seat, kBothParts, *seat.node})};
  std::vector<MemberProblem> problems;
  if (seat.node) {
    const Subject subject{group, seat, kNodePart, *seat.node};
    // A node that is busy, or whose disk is full, may not have described itself on this connection.
    const Contact* contact = seat.node->contact;
    const InstanceFacts* instance = subject.instance();
    const bool is_occupied = contact != nullptr && contact->is_monitored() &&
                             (!contact->error.empty() || (instance != nullptr && instance->troubles.busy));
    if (const auto problem = node || is_occupied ? node : identity_problem(subject)) {
      problems.push_back(*problem);
    } else {
      add_node_problems(problems, subject);
    }
  }
  if (seat.sentinel) {
    const Subject subject{group, seat, kSentinelPart, *seat.sentinel};
    if (const auto problem = sentinel || seat.has_this_sentinel ? sentinel : identity_problem(subject)) {
      problems.push_back(*problem);
    } else {
      add_sentinel_problems(problems, subject);
    }
  }
  return problems;
}

MemberRow::Process process_of(const Seat::Process& process, std::string_view part,
                              const std::vector<MemberProblem>& problems) {
  const auto first = std::ranges::find_if(
      problems, [&](const MemberProblem& each) { return each.part == part || each.part == kBothParts; });
  if (first == problems.end()) return {process.address};
  return {process.address, first->state, first->is_outage ? Health::down : Health::degraded};
}

void describe_node(MemberRow& row, const Subject& s) {
  const Contact* contact = s.process.contact;
  if (contact == nullptr) return;
  if (contact->kind == Kind::primary) row.role = "primary";
  if (row.node->health == Health::down) return;
  if (contact->kind == Kind::follower) row.role = "follower";
  if (contact->kind == Kind::member && s.group.address.port != 0) row.role = "replica";
  row.condition = s.facts().condition;
  if (const InstanceFacts* instance = s.instance(); instance != nullptr && contact->follows_primary)
    row.lag_bytes = instance->lag_bytes;
  if (row.condition != nullptr && row.condition->http_port != 0) {
    row.page_url = fmt::format("{}://{}/", row.condition->http_tls ? "https" : "http",
                               address_text({s.seat.host, row.condition->http_port}));
  }
}

}  // namespace

std::vector<MemberRow> member_rows(const MonitoredPrimaryFacts& group) {
  std::vector<MemberRow> rows;
  for (const Seat& seat : seats_of(group.report)) {
    MemberRow& row = rows.emplace_back(MemberRow{.name = seat.name,
                                                 .has_this_sentinel = seat.has_this_sentinel,
                                                 .is_spare = seat.is_spare,
                                                 .problems = problems_of(group, seat)});
    if (seat.sentinel) row.sentinel = process_of(*seat.sentinel, kSentinelPart, row.problems);
    if (!seat.node) continue;
    row.node = process_of(*seat.node, kNodePart, row.problems);
    describe_node(row, {group, seat, kNodePart, *seat.node});
  }
  return rows;
}

}  // namespace holdfast::sentinel
