// Two to five sites, the network between them, their faults and their operator.
//
// Checked throughout:
//   - Each machine's check_invariants() holds, and replicas and peers accept every byte that it produces.
//   - If batches fit into single packets, writes arrive in causal order, transactions arrive whole, and each site has what the
//     oracle promises.
//   - No uncommitted write leaves a strict site, and no clone gets more than a greeting.
//   - No automatic sync discards what a persistent site has accepted, and SITE WAIT does not return early.
//   - No site or replica has a value whose removal another site has pruned.
//   - The properties in safeguards.h hold.
// Checked after the faults have ended:
//   - All sites link. The operator runs SITE JOIN only at a site that reports divergence.
//   - All sites have exactly the same data, which the oracle promises.
//   - Metadata and expired keys disappear, on the replicas too.
//   - Without disasters, no site has diverged or needed a second sync, and no write that a replica had is lost.
// excuses.txt lists the exceptions.
#pragma once

#include <array>
#include <initializer_list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "tests/simulation/kit/simulation.h"
#include "tests/simulation/sites/client.h"
#include "tests/simulation/sites/model_primary.h"

namespace holdfast::simulation::sites {

// Each level includes those before it.
enum class Faults : uint8_t {
  network,    // partitions, slow and interrupted connections, clock changes, full disks and clones
  failovers,  // restarts, failovers to lagging replicas, and replaced primaries that continue to run
  disasters,  // backups, empty restarts, absent replicas, FORGET, JOIN, and replaced primaries that publish reports
};

struct Settings {
  int sites = 2;
  int groups = 0;  // So many of the first sites have no ModelPrimary, because a derived world runs their groups.
  Faults faults = Faults::disasters;
  bool strict = false;
  bool cache = false;
  bool whole_batches = true;
  size_t window = 16;  // the messages that a connection buffers
};

struct Outcome : BasicOutcome {
  uint64_t writes = 0, packets = 0, rounds = 0, starts = 0, syncs = 0, joins = 0, waits = 0, type_conflicts = 0;
  uint64_t forgotten_at_limit = 0, resumes = 0, disconnects = 0, prunings = 0;

  void add(const Outcome& other);
};

struct Site {
  SiteOptions options;
  Millis skew{0};
  TimeEstimate announced_time;               // Its nodes share this, until a test makes them forget it.
  std::optional<Readiness> heard_readiness;  // by the node that becomes its next primary
  int announcements = 0;
  uint64_t epoch = 0;
  std::unique_ptr<ModelPrimary> primary;
  std::vector<Dataset> backups;
  Writes written;   // by its clients
  Writes exported;  // Another site has merged these from its packets.
};

// The metadata that a site has pruned from one cell.
struct Pruning {
  OwnedKey key;
  OwnedCell cell;
  CellMetadata metadata;
  Writes values;  // the key's puts and increments that were pruned at the same time
};

enum class Path : uint8_t { fast, slow, blocked };

inline std::string site_name(int site) { return {static_cast<char>('a' + site)}; }

class World : public Simulation {
 public:
  World(uint64_t seed, bool traced, const Settings& settings);

  ModelPrimary& at(int site) { return *sites[site].primary; }
  std::vector<ModelPrimary*> processes() const;
  // Returns null while the site has no primary.
  virtual Primary* primary_of(int site) { return &at(site); }
  template <class T>
  T pick(std::initializer_list<T> choices) {
    return choices.begin()[random().below(choices.size())];
  }

  // --- The network.
  ConnectionId connect(Primary& caller, int site, std::string greeting);
  static void open_gate(Connection& connection);
  void partition(int a, int b) { paths[a][b] = paths[b][a] = Path::blocked; }
  void heal() { paths = {}; }
  // Resets a connection after a random number of the bytes on its wire.
  void interrupt(Connection& connection);
  // Does the same, but both ends notice it immediately.
  void reset(Connection& connection);
  // Moves bytes and delivers messages: all of them, or with `jitter` a random part.
  void transmit(bool jitter);

  // --- Processes.
  // Gives a site a new primary with this data. The old one stops, unless `old_continues`.
  void restart(int site, Dataset data, Takeover takeover = Takeover::incomplete, bool old_continues = false);
  ModelPrimary& start_clone(int site);
  // Promotes the replica, which has heard the primary's readiness.
  void promote_replica(int site, Takeover takeover);
  void set_eviction(int site, Eviction eviction);
  // Changes the options of all sites.
  void configure(const std::function<void(SiteOptions&)>& change);

  // --- Pruning.
  void add_pruning(Pruning pruning);
  void check_for_pruned_values(Primary& primary);

  // --- Time.
  // Lets every process do all of its work once, after `duration`.
  void turn(Millis duration = Millis(100));
  void pass(Millis duration);
  // Ends all faults, waits until the sites are linked and have no metadata, and checks them.
  void settle();
  Outcome end();

  const Settings settings;
  Outcome outcome;
  Oracle oracle;
  bool memory_is_short = false;
  Writes ever_overtaken;  // Settling ends the doubts about these, but a backup can bring them back.
  Writes replicated;      // by any site's replica
  std::array<std::array<Path, kMaxMembers>, kMaxMembers> paths{};  // by sender and receiver
  std::map<ConnectionId, Connection> connections;
  std::vector<Site> sites;
  std::vector<std::unique_ptr<ModelPrimary>> others;  // replaced primaries and clones

 protected:
  // Returns the process that a call to this site reaches, or null if the call is refused.
  virtual Primary* callee_at(int site);
  // The next four require that every site has a primary.
  bool all_linked();
  bool is_clean(WallTime expired_before);
  void join_diverged_sites();
  void check_settled();
  void note_state_of(const Primary& primary);
  void note_state() override;

 private:
  void upgrade_refused_sites();
  void check_for_pruned_value(const Pruning& pruning, Dataset& data, std::string_view holder);
  bool carries(int from, int to, bool jitter);
  void transmit_to_callee(Connection& connection);
  void transmit_to_caller(Connection& connection, bool jitter);
  void disconnect(Primary* end, const Connection& connection, std::string_view reason);
  std::vector<Primary*> primaries();

  ConnectionId last_connection_ = 0;
  std::vector<Pruning> prunings_;
};

// Runs a random history; see faults.cc.
Outcome run_history(uint64_t seed, bool traced);

}  // namespace holdfast::simulation::sites
