// What the links between a primary and its replicas report to strict mode, and what they ask it. StrictMachine
// implements this. While strict mode is off, the events have no effect.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/replication/replica_handshake.h"
#include "node/replication/replication.h"

namespace holdfast::node {

// Where a replica's greeting comes from.
struct Greeter {
  uint64_t connection = 0;
  std::string address;  // the peer's IP address, which a copied config file cannot change, and its listening port
};

class CommitListener {
 public:
  virtual ~CommitListener() = default;

  // --- The link to the primary.
  virtual std::optional<CopyGreeting> greeting() const = 0;  // for the handshake; empty unless this node may vote
  virtual void primary_answered(const Upstream& upstream) = 0;
  virtual void voter_id_taken() = 0;  // the primary knows another node by this node's voter ID
  // Report a partial or a full resync. `upstream` is empty if the handshake had no greeting.
  virtual void stream_resumed(const std::optional<Upstream>& upstream) = 0;
  virtual void full_sync_loaded(const std::optional<Upstream>& upstream) = 0;
  virtual void data_lost() = 0;  // a full sync failed after the flush, or a command could not be applied
  // Reports the last argument of the primary's GETACK, which may be a marker, before the command joins the stream.
  virtual void getack_received(std::string_view argument) = 0;
  virtual int64_t countable() const = 0;  // the offset that this replica may acknowledge
  // Returns whether the replica may acknowledge this offset, which it has received but not applied. Another thread may call
  // this while the executor runs a read.
  virtual bool acknowledges_ahead(int64_t offset) = 0;
  virtual void link_closed() = 0;  // What it has not applied is gone.
  // Returns the offset whose commit the primary should report immediately, if a client is waiting for that.
  virtual std::optional<int64_t> wanted() const = 0;

  // --- The links to the replicas.
  virtual bool on() const = 0;
  virtual uint64_t promised() const = 0;  // the highest epoch that this node has promised to obey
  // Returns the reply to a replica's greeting. A fenced node returns none, and is asked again later.
  // Only a status reply lets the connection use the voter ID, in place of any earlier connection.
  virtual ProtocolReply greeted(const CopyGreeting& greeting, const Greeter& from) = 0;
  virtual void connection_closed(uint64_t connection) = 0;
  virtual void attached(const RunId& copy) = 0;
  // `received` exceeds `offset` while the replica is in the middle of a large command or transaction.
  virtual void acknowledged(const RunId& copy, int64_t offset, int64_t received) = 0;
  virtual void detached(const RunId& copy) = 0;
  virtual void wanted_by_replica(int64_t offset) = 0;  // see wanted()

  // --- WAIT.
  virtual bool counts_for_wait(const std::optional<RunId>& copy) const = 0;
  // Returns whether WAIT needs new acknowledgements, which prove that this node is still the primary.
  virtual bool asks_again() const = 0;
  // Asks for them. A replica that acknowledges the returned offset has replied after this call.
  virtual int64_t ask() = 0;
  virtual int64_t committed() const = 0;  // INT64_MAX unless this is the primary of an epoch
};

}  // namespace holdfast::node
