// The messages of the cluster bus, as Redis and Valkey send them. Pure: values and bytes.
//
// A message is a header of 2256 bytes, which says who sends it, in which epoch and with which slots, and what its type
// adds. Integers are big-endian, nothing is padded. The bus has no password, so whatever arrives is checked here: what
// parse() returns holds whole ids, addresses without control characters, and only what fits the message's length.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "common/base/run_id.h"
#include "node/cluster/slots/slot_set.h"

namespace holdfast::cluster {

using NodeId = RunId;

enum class MessageType : uint16_t {
  ping = 0,
  pong = 1,
  meet = 2,
  fail = 3,
  publish = 4,
  vote_request = 5,
  vote = 6,
  update = 7,
  start_manual_failover = 8,
  module = 9,
  publish_to_shard = 10,
};
inline constexpr size_t kMessageTypes = 11;

// What a node is, in headers, gossip and nodes.conf.
namespace node_flag {
inline constexpr uint16_t kPrimary = 1, kReplica = 2, kSuspected = 4, kFailed = 8, kMyself = 16, kHandshake = 32,
                          kNoAddress = 64, kMeet = 128, kTakesReplicas = 256, kNoFailover = 512;
inline constexpr uint16_t kKnown = 1023;  // what later versions add is dropped
}  // namespace node_flag

// What a header says of the message itself.
namespace message_flag {
inline constexpr uint8_t kPaused = 1;         // the sender holds writes for a manual failover
inline constexpr uint8_t kForcedVote = 2;     // vote though the primary lives
inline constexpr uint8_t kHasExtensions = 4;  // extensions may follow the gossip
}  // namespace message_flag

struct Header {
  MessageType type = MessageType::ping;
  uint64_t current_epoch = 0;
  uint64_t config_epoch = 0;  // a replica's: that of its primary
  int64_t offset = 0;         // of the replication stream
  NodeId sender;
  SlotSet slots;                  // a replica's: those of its primary
  std::optional<NodeId> primary;  // nothing: the sender is one
  std::string ip;                 // as announced; empty: the address that the message comes from
  uint16_t port = 0;              // for clients: the TLS port if the bus uses TLS, otherwise the plain port
  uint16_t other_port = 0;        // the port of the other kind; 0: none
  uint16_t bus_port = 0;
  uint16_t node_flags = 0;
  bool state_ok = false;  // the cluster's state, as the sender sees it
  uint8_t message_flags = 0;
  bool takes_client_address = false;  // a node flag that Valkey sets in its own header, and Redis does not
};

struct GossipEntry {
  NodeId id;
  uint32_t ping_sent_s = 0;      // Unix times; 0: no PING is out
  uint32_t pong_received_s = 0;  // 0: never
  std::string ip;
  uint16_t port = 0, bus_port = 0, other_port = 0;
  uint16_t flags = 0;
};

// Where clients reach a node, if that is not where the other nodes do. Empty fields and zeros are not announced.
struct ClientAddress {
  std::string ipv4, ipv6;
  uint16_t port = 0, tls_port = 0;
  bool operator==(const ClientAddress&) const = default;
};

// A node that CLUSTER FORGET has removed, and for how much longer gossip must not bring it back.
struct ForgottenNode {
  NodeId id;
  uint64_t seconds = 0;
};

// PING, PONG and MEET. Everything after the entries travels in extensions, which are omitted if they are empty.
struct Gossip {
  std::vector<GossipEntry> entries;
  std::string hostname;
  std::string nodename;  // for log lines
  std::vector<ForgottenNode> forgotten;
  std::optional<NodeId> shard;
  ClientAddress client;
  bool has_secret = false;  // Redis 8's secret for internal connections was present; it is neither kept nor written
};
struct FailNews {
  NodeId failed;
};
struct Publication {
  std::string channel, message;
};
struct SlotsNews {  // UPDATE: who owns these slots
  uint64_t config_epoch = 0;
  NodeId owner;
  SlotSet slots;
};

struct Message {
  Header header;
  // std::monostate: the type adds nothing.
  std::variant<std::monostate, Gossip, FailNews, Publication, SlotsNews> body;
};

inline constexpr size_t kHeaderBytes = 2256;
// A PUBLISH with a channel and a message of 512 MB each, which is what Redis accepts of its clients. The bus itself has no
// limit. Whoever collects a message's bytes should let the memory grow with what has come, not with what is announced.
inline constexpr size_t kMaxMessageBytes = kHeaderBytes + 8 + 2 * size_t{512} * 1024 * 1024;

// PING, PONG and MEET always say kHasExtensions, whether there are any or not: members later than 7.0 tell their host names
// only to those who have said so. The body must fit the header's type, and have at most 65535 gossip entries and extensions.
std::string encode(const Message& message);

// What the start of a link's input holds.
struct Parsed {
  enum class Status : uint8_t {
    incomplete,   // more bytes must come
    whole,        // `message` is set
    passed_over,  // a message of another version or an unknown or malformed one: `bytes` are to be dropped
    broken,       // no message can begin like this, or it is longer than any may be: the link must be closed
  };
  Status status = Status::incomplete;
  size_t bytes = 0;  // of the message, to be dropped from the input; while incomplete: how many it takes, 0 if unknown
  Message message;
};
Parsed parse(std::string_view input);

}  // namespace holdfast::cluster
