// A node's dataset as a site: its site state, its store, and the machine that may change them. Every node has one, and
// it allocates nothing more until it is used. Executor thread only.
#pragma once

#include <memory>
#include <optional>
#include <string_view>

#include "node/engine/site_data.h"
#include "node/keyspace/expiry_guard.h"
#include "node/sites/site_state.h"
#include "node/sites/site_store.h"
#include "node/sites/store/expiry_clock.h"
#include "node/sites/time_estimate.h"
#include "node/sites/undelivered_keys.h"

namespace holdfast::node::sites {
class SiteMachine;
}  // namespace holdfast::node::sites

namespace holdfast::node {

class ListPositions;
class Node;

class SiteDataset final : public SiteData, private ExpiryGuard {
 public:
  // Enters itself in node.site().
  explicit SiteDataset(Node& node);
  ~SiteDataset() override;
  SiteDataset(const SiteDataset&) = delete;
  SiteDataset& operator=(const SiteDataset&) = delete;

  Node& node() const { return node_; }
  sites::SiteState& state() { return state_; }
  const sites::SiteState& state() const { return state_; }
  // These two live as long as this object, also across drop() and loads.
  sites::SiteStore& store();
  ListPositions& positions();
  // Returns null unless the node is a site's confirmed primary.
  sites::SiteMachine* machine() const { return machine_; }
  void set_machine(sites::SiteMachine* machine);
  // Returns the time by which keys expire.
  WallTime now() const;
  // Returns the time that the site's primaries have announced since the data was loaded.
  const sites::TimeEstimate& announced_time() const { return announced_time_; }
  void time_announced(WallTime time);
  // Returns a replica's copy of what its primary shares. It is dropped with the data or the site state.
  std::optional<sites::UndeliveredKeys>& undelivered_copy() { return undelivered_copy_; }

  // --- For SiteEnvironment.
  // Adds a state record to the effects. It is flushed immediately unless the effects are held.
  void propagate(std::string_view record);
  // Opens the transaction for a packet. Returns false within a script, a transaction or an envelope of receipts, and if
  // writes have an obstacle other than memory or the sites' own.
  bool begin_merge();
  // Closes it, serves blocked clients and evicts keys. That may call the machine's edit() and end_transaction().
  void end_merge();
  // Sets the memory of the site links' input buffers, for which no key should be evicted.
  void set_buffer_bytes(size_t bytes) { buffer_bytes_ = bytes; }

  // --- Changes of the site state.
  // Must follow anything that may have created or dropped state(). The other functions of this class call it themselves.
  void state_changed();
  // Drops the site state and the site tables, and propagates nothing.
  void drop();
  // Installs the state that belongs to the keyspace and the site tables that have just been loaded.
  void loaded(sites::SiteState state);

  // --- The sweep of settled metadata, on primaries and replicas.
  bool wants_sweep() const;
  // Works until about `until`, and returns whether there is more to do.
  bool sweep(Instant until);

  // --- SiteData.
  WallTime time_at(WallTime wall) const override;
  size_t metadata_keys() const override;
  size_t metadata_bytes() const override;
  size_t uncounted_bytes() const override;
  bool records_changes() const override;
  void evicting(int db, std::string_view key) override;
  void note_listing(int db, std::string_view pattern) override;
  bool lists_expired(int db, std::string_view key) override;
  void for_each_that_may_return(int db, uint64_t from, uint64_t to,
                                const std::function<void(std::string_view key)>& visit) override;
  void end_removals() override;
  void writes_undone() override;

 private:
  struct Parts;
  Parts& parts();
  void push_record(std::string_view record);
  void record_removals();
  bool frees_expired() const;
  bool may_return(sites::Key key, std::string_view header) const;

  // --- ExpiryGuard. These use the store, so the keyspace must not be used while a KeyEditor is open.
  int64_t kept_from_ms() const override;
  void passed_over(int64_t expires_ms) override;
  bool releases(int db, const Entry& entry) override;
  void replacing(int db, std::string_view key) override;

  Node& node_;
  sites::SiteState state_;
  ExpiryClock expiry_clock_;
  sites::TimeEstimate announced_time_;
  std::optional<sites::UndeliveredKeys> undelivered_copy_;
  sites::SiteMachine* machine_ = nullptr;
  std::unique_ptr<Parts> parts_;
  size_t buffer_bytes_ = 0;
  bool has_evicted_ = false;
};

}  // namespace holdfast::node
