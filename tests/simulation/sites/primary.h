// A process that runs SiteMachine, with stand-ins for its drivers and a model of its group: one replica that applies the
// state records some time later.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/sites/metadata_sweep.h"
#include "node/sites/site_machine.h"
#include "tests/simulation/sites/oracle.h"

namespace holdfast::simulation::sites {

class Primary;
class World;

// What a node or a backup contains.
struct Dataset {
  MemoryStore store;
  SiteState state;
  Writes writes;
  bool written_blindly = false;  // A primary has accepted a write before its first round, and no round has begun since.
};

// After the greeting, bytes flow only from the callee to the caller.
struct Connection {
  struct Gated {
    int64_t offset = 0;
    std::string bytes;
  };

  ConnectionId id = 0;
  int from = 0, to = 0;       // the sites of the caller and the callee
  Primary* caller = nullptr;  // Each end is null once it is closed.
  Primary* callee = nullptr;
  std::string greeting;  // until it has arrived
  std::deque<Gated> gate;
  std::string wire;
  size_t arrived = 0;           // bytes of the wire
  std::deque<Writes> conveyed;  // by each message at the gate or on the wire
  std::optional<Writes> batch_writes;
  Round batch_round = 0;
  // Only the site state of a snapshot travels as bytes; its values are taken from here.
  std::unique_ptr<Dataset> snapshot;
  std::vector<std::string> pieces;
};

class Primary final : public SiteEnvironment {
 public:
  enum class Role : uint8_t {
    current,
    replaced,  // It still runs at one of its site's addresses.
    clone,     // It has the site's files and options, but not its addresses.
  };

  Primary(World& world, int site, Dataset dataset, Takeover takeover);
  ~Primary() override;

  void poll();
  // Lets the replica apply up to `most` transactions.
  void replicate(size_t most = SIZE_MAX);
  // Frees settled metadata for up to `steps` steps, and removes expired keys.
  void clean_up(int steps);
  // Offers the machine the first message on the wire, and returns whether it was taken.
  bool receive(Connection& connection, std::string_view message);
  // Must follow each event: completes the transaction for the replica, and checks the machine.
  void end_event();
  bool has_passed_gate(int64_t offset) const;
  bool accepts_writes() const;
  void note_client_write();
  Result<> join(int peer);
  void begin_wait();
  PeerInfo peer(int other) const;
  size_t count_peers(PeerState state) const;
  void check_against_oracle();

  Instant now() const override;
  WallTime wall_now() const override;
  RandomSource& random() override;
  void log(Notice::Level level, std::string_view line) override;
  uint64_t epoch() const override { return sentinel_epoch; }
  bool replicas_have_site_name() const override { return replica_has_name; }
  void propagate(std::string_view record) override { records_.emplace_back(record); }
  int64_t request_durability() override { return offset(); }
  Durability durability(int64_t offset) const override;
  bool begin_merge() override;
  void end_merge() override;
  ConnectionId dial(std::string_view peer, std::string greeting) override;
  void send(ConnectionId id, std::string message) override;
  bool has_room(ConnectionId id) const override;
  void close(ConnectionId id) override;
  void send_snapshot(ConnectionId id) override;
  void receive_snapshot(ConnectionId id, std::string_view piece, bool last) override;

  World& world;
  const int site;
  const std::string label;
  Role role = Role::current;
  uint64_t sentinel_epoch;
  Dataset data, replica;
  std::optional<SiteMachine> machine;
  bool replica_absent = false;
  bool replica_has_name = true;
  bool disk_full = false;
  std::deque<size_t> unacknowledged;  // the last increments, whose replies the proxy may not have received
  size_t log_lines = 0;

 private:
  struct Transaction {
    std::vector<std::string> records;
    std::vector<std::pair<OwnedKey, std::optional<StoredValue>>> values;
    Writes writes;
    bool written_blindly = false;
  };
  struct Wait {
    Round round = 0;
    Writes writes;
  };

  void start(Takeover takeover);
  int64_t offset() const { return replicated_ + std::ssize(stream_) + (records_.empty() ? 0 : 1); }
  void notice_founding();
  Writes conveyed_by(const Packet& packet, Connection& connection);
  void note_removals(Key key);
  void install(Connection& connection);

  std::vector<std::string> records_;
  std::deque<Transaction> stream_;
  int64_t replicated_ = 0;
  MetadataSweep sweep_, replica_sweep_;
  uint64_t known_dataset_ = 0;
  Round first_round_ = 0, known_round_ = 0;
  bool written_ = false;
  bool joining_ = false;
  bool snapshot_complete_ = false;
  const Writes* arriving_ = nullptr;
  HybridTime clock_before_merge_ = 0;
  std::optional<Wait> wait_;
};

}  // namespace holdfast::simulation::sites
