// What the core asks its driver to do after an event. The fields of Actions are in the order in which it must be done:
//
//   1. persist_first: make this state durable (null if nothing changed). If that fails, drop `after_persist` and
//      the vote of a BallotAnswer, do the rest, and call Sentinel::persist_failed().
//   2. sends: connect, close and send. These do not depend on durable state.
//   3. after_persist: the same kinds of effects, which rely on a vote or a configuration that must survive a
//      restart. Only if step 1 succeeded or was null.
//   4. notices and records: log, publish and count them.
//   5. data: keep it for the next start.
//
// All are values, which the driver may keep or move. It makes no decisions of its own.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <variant>
#include <vector>

#include "common/quorum/identity.h"
#include "sentinel/model/event.h"
#include "sentinel/model/failover_record.h"
#include "sentinel/model/known_data.h"
#include "sentinel/model/reply.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// Identifies a connection. Each attempt gets a new number, so that a late event of an abandoned connection cannot be
// mistaken for one of its successor.
using LinkId = uint64_t;
// Identifies a request, and the replies to it.
using RequestId = uint64_t;

enum class LinkKind : uint8_t { command, pubsub, pulse };

// How a link or an attempt to connect ended. refused: the host is up, but nothing listens there (ECONNREFUSED). denied:
// the node rejected SUBSCRIBE (wrong password, missing permission). reset: the host is up, and has reset the connection or
// ended its TLS handshake.
enum class LinkEnd : uint8_t { lost, refused, denied, reset };

// Starts connecting. Once connected, the driver sends AUTH [user] pass if there is a password, CLIENT SETNAME
// client_name, and on a pubsub link SUBSCRIBE __sentinel__:hello, and reports link_up without waiting for the replies,
// which it drops. It reports link_down if the attempt fails (refused, no route, name not resolved) or SUBSCRIBE is
// denied. It has no timeout of its own.
struct ConnectLink {
  LinkId link;
  LinkKind kind;
  Endpoint address;  // the host may be a name if resolve-hostnames is on
  std::string zone;  // where a link-local address is to be reached ("eth0"); else ""
  std::string auth_user;
  std::string auth_pass;
  std::string client_name;  // sentinel-<first 8 of the id>-cmd or -pubsub, and at a peer the rest of the id
  std::shared_ptr<const Renames> renames;
  bool to_sentinel = false;  // decides which password file the driver uses if auth_pass is empty
};

// Closes a link in any state. The driver reports no further events of it. Unknown links are ignored.
struct CloseLink {
  LinkId link;
};

// What an order to change the role does beside that. A node may refuse these (renamed, no permission), and with them
// the whole transaction: then they are left out.
struct RoleExtras {
  bool rewrite = true;        // CONFIG REWRITE: the new role survives a restart of the node
  bool close_clients = true;  // CLIENT KILL: clients reconnect, and ask a sentinel again who the primary is
  bool operator==(const RoleExtras&) const = default;
};

// The group and the generation of the membership record to which an order in strict mode belongs.
struct StrictScope {
  std::optional<RunId> group{};
  uint64_t generation = 0;
};

// What a request says besides in a group in strict mode: see docs/internals/strict-mode.md.
struct StrictTerms {
  Epoch epoch{};                     // of the failover, or of the record that is reported
  RunId sentinel{};                  // the leader of that failover, or the keeper that reports
  DataPosition position{};           // of a promotion: where the node said it stands
  std::string record{};              // its text. Of a promotion; of ask_master_down: to be saved
  uint64_t version = 0;              // report_record
  std::optional<Epoch> promised{};   // report_record: this forbids to save it
  std::optional<RunId> forgotten{};  // report_record: this keeper is gone
  bool recovery = false;             // fence: this epoch may lose committed writes
  StrictScope scope{};
};

// The arguments of SLAVEOF GROUP, by which a node learns its group. It confirms a primary, and tells a replica for which
// source it may give up its data.
struct GroupTerms {
  std::optional<RunId> id{};  // empty: a primary is to draw one
  Epoch epoch{};
  RunId branch{};  // of the primary's history
  std::string name{};
  std::vector<Endpoint> members{};
  MemberEntries entries{};  // only for a node that inherits them
  bool operator==(const GroupTerms&) const = default;
};

struct Request {
  enum class Kind : uint8_t {
    ping,
    info,
    identify,       // SENTINEL MYID
    publish_hello,  // PUBLISH __sentinel__:hello text
    // SENTINEL IS-MASTER-DOWN-BY-ADDR target epoch candidate-or-*; in strict mode with RECORD, and with the record if it is to
    // be saved
    ask_master_down,
    // What a peer knows of the primary named `text`: SENTINEL MASTER, GET-MASTER-ADDR-BY-NAME, and its newest vote, by
    // an IS-MASTER-DOWN-BY-ADDR of the candidate in epoch 0, in which nobody votes.
    ask_configuration,
    ask_member,   // SENTINEL MEMBER text target: the report of a sentinel of a joined group. `target` is our address.
    script_kill,  // SCRIPT KILL and FUNCTION KILL, for a node that replies -BUSY
    // MULTI, SLAVEOF target (or NO ONE), CONFIG REWRITE, CLIENT KILL normal, pubsub, EXEC; then ROLE. In strict mode SLAVEOF
    // has its epoch.
    change_role,
    role,           // ROLE
    hand_over,      // FAILOVER TO target TIMEOUT time_limit: the primary is to make this replica its successor
    keep_role,      // FAILOVER ABORT
    close_clients,  // CLIENT KILL normal, pubsub
    // Only for nodes that report an identity:
    name_group,  // SLAVEOF GROUP
    catch_up,    // SLAVEOF CATCHUP target; `demotes` sends SLAVEOF target before it
    pulse,       // SLAVEOF PULSE candidate text: the only request on a pulse link (common/hello/pulse.h)
    // Strict mode only:
    fence,          // SLAVEOF FENCE: the node is to obey no lower epoch, and tells where it stands
    drain,          // the same with DRAIN: it is to hold new writes for a moment
    report_record,  // SLAVEOF RECORD: what this sentinel has done with the record that the node publishes
  };
  Kind kind = Kind::ping;
  Endpoint target;  // change_role: an empty host means NO ONE
  Epoch epoch;
  std::optional<RunId> candidate;
  std::string text;
  Millis time_limit{0};  // hand_over: how long writes may be held up for the replica to catch up
  RoleExtras extras{};   // change_role
  std::shared_ptr<const Renames> renames;
  std::shared_ptr<const StrictTerms> strict{};  // null: the usual form
  std::shared_ptr<const GroupTerms> group{};  // of name_group, and of change_role if SLAVEOF GROUP is to follow SLAVEOF
  bool demotes = false;
  bool already_primary = false;  // change_role: leaves out SLAVEOF NO ONE
};

// The commands of a request, to be written together. The driver collects one reply for each and reports them together.
std::vector<std::vector<std::string>> commands_of(const Request& request);

// Of the replies to a change_role with `asked`: what to ask for next time. The same, unless an extra has ended a
// transaction that had taken the SLAVEOF.
RoleExtras extras_taken(const RoleExtras& asked, std::span<const Reply> replies);

struct SendRequest {
  LinkId link;
  RequestId id;
  Request request;
};

using Effect = std::variant<ConnectLink, CloseLink, SendRequest>;

struct Actions {
  std::shared_ptr<const PersistentState> persist_first;
  std::vector<Effect> sends;
  std::vector<Effect> after_persist;
  std::vector<Notice> notices;
  std::vector<FailoverRecord> records;  // failovers that are over
  std::vector<KnownData> data;          // of groups whose data has changed; nothing depends on its being kept
  std::vector<std::string> resolves;    // host names to look up without waiting, for Sentinel::resolved()
};

}  // namespace holdfast::sentinel
