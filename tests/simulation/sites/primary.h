// A process that runs SiteMachine, with stand-ins for its drivers. A derived class connects it to its group.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/sites/metadata_sweep.h"
#include "node/sites/site_machine.h"
#include "tests/simulation/sites/oracle.h"
#include "tests/simulation/sites/safeguards.h"

namespace holdfast::simulation::sites {

class Primary;
class World;

// What replicas and files get from one event.
struct Transaction {
  std::vector<std::string> records;
  std::vector<std::pair<OwnedKey, std::optional<StoredValue>>> values;
  Writes writes;
  bool written_blindly = false;
  std::string undelivered_keys;
};

// The bytes of each cell of one key, where the string's cell stands for the header.
using StoredMetadata = std::vector<std::pair<OwnedCell, std::string>>;

// What a node or a backup contains.
struct Dataset {
  MemoryStore store;
  SiteState state;
  Writes writes;
  bool written_blindly = false;  // A primary has accepted a write before its first round, and no round has begun since.
  std::optional<UndeliveredKeys> undelivered_copy;

  Result<> apply(const Transaction& transaction);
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
  Eviction eviction;                  // of the callee, when it last sent a packet
  std::optional<Instant> held_since;  // when the caller first did not take the present message
  bool has_waited_long = false;
  bool relays = true;  // as of the last packet
  // Only the site state of a snapshot travels as bytes; its values are taken from here.
  std::unique_ptr<Dataset> snapshot;
  std::vector<std::string> pieces;
};

class Primary : public SiteEnvironment {
 public:
  enum class Role : uint8_t {
    current,
    replaced,  // It still runs at one of its site's addresses.
    clone,     // It has the site's files and options, but not its addresses.
  };

  Primary(World& world, int site, Dataset dataset);

  // Returns whether the machine may get events now.
  virtual bool responds() const { return true; }
  virtual void poll();
  // Frees settled metadata for up to `steps` steps, and removes expired keys.
  virtual void clean_up(int steps);
  virtual bool has_passed_gate(int64_t offset) const = 0;
  // Offers the machine the first message on the wire, and returns whether it was taken.
  bool receive(Connection& connection, std::string_view message);
  // Must follow each event: passes its transaction to the group, and checks the machine.
  void end_event();
  // Transactions may be nested. The outermost one is an event.
  void begin_transaction() { ++depth_; }
  void end_transaction();
  bool accepts_writes() const;
  size_t note_client_write(Key key, Write write);
  Result<> join(int peer);
  PeerInfo peer(int other) const;
  size_t count_peers(PeerState state) const;
  void check_against_oracle();

  Instant now() const final;
  WallTime wall_now() const final;
  RandomSource& random() final;
  void log(Notice::Level level, std::string_view line) final;
  void propagate(std::string_view record) final { records_.emplace_back(record); }
  void share_undelivered_keys(std::string_view update) final { undelivered_keys_ += update; }
  bool begin_merge() final;
  void end_merge() final;
  void announce_time(WallTime time) final;
  std::optional<WallTime> announced_time() const final;
  void deliver(const Publication& publication) final { subscriber(publication); }
  void announce_readiness(const Readiness& readiness) final { announced = readiness; }
  Continuity& continuity() final { return continuity_; }
  ConnectionId dial(std::string_view peer, std::string greeting) final;
  void send(ConnectionId id, std::string message) final;
  bool has_room(ConnectionId id) const final;
  void close(ConnectionId id) final;
  void send_snapshot(ConnectionId id) final;
  void receive_snapshot(ConnectionId id, std::string_view piece, bool last) final;

  World& world;
  const int site;
  const std::string label;
  Role role = Role::current;
  Dataset data;
  std::optional<SiteMachine> machine;
  size_t log_lines = 0;
  std::function<void(const Publication&)> subscriber = [](const Publication&) {};
  std::optional<Readiness> announced;
  Safeguards safeguards;

 protected:
  void start(Takeover takeover);
  // Passes what has been propagated to append().
  void flush();
  void close_all();

 private:
  virtual bool can_write() const = 0;
  virtual void append(Transaction transaction) = 0;
  // Returns the offset for which a message must wait at the reply gate.
  virtual int64_t gate_offset() = 0;
  // Takes the data from a sync, which has stopped the machine.
  virtual void install(Dataset synced) = 0;

  void notice_changes();
  void purge();
  Writes conveyed_by(const Packet& packet, Connection& connection);
  bool gives_up_order(Connection& connection);
  void check_order(const Writes& arrived);
  void check_solo_key();
  void note_removals(Key key);
  void note_pruning(Key key, const StoredMetadata& before);
  size_t note_own_write(Key key, Write write);
  void finish_sync(Connection& connection);

  Continuity continuity_;
  std::vector<std::string> records_;
  std::string undelivered_keys_;
  Writes own_writes_;
  int depth_ = 0;
  MetadataSweep sweep_;
  uint64_t known_dataset_ = 0;
  Round first_round_ = 0, known_round_ = 0;
  bool written_ = false;
  bool joining_ = false;
  bool gives_up_order_ = false;
  bool snapshot_complete_ = false;
  bool has_taken_snapshot_ = false;
  const Connection* arriving_on_ = nullptr;
  HybridTime clock_before_merge_ = 0;
  std::optional<StoredValue> solo_before_merge_;
};

}  // namespace holdfast::simulation::sites
