// Opens and resumes the links of proxies, and coordinates the parts that keep what their clients need to continue here
// after a failover: receipts, messages, scripts and watched keys. See docs/internals/proxy.md. Executor thread only.
#pragma once

#include <deque>
#include <functional>
#include <optional>
#include <unordered_map>
#include <unordered_set>
#include <vector>

#include "node/engine/link_control.h"
#include "node/links/held_input.h"
#include "node/links/held_requests.h"
#include "node/links/keyspace_events.h"
#include "node/links/link_watches.h"
#include "node/links/receipt_flow.h"
#include "node/links/receipt_mode.h"
#include "node/links/subscribers.h"
#include "node/proxy/receipt_table.h"
#include "node/proxy/resume_verdict.h"
#include "node/proxy/returning_clients.h"
#include "node/proxy/running_request.h"
#include "node/proxy/snapshot_copies.h"
#include "node/proxy/stream_record.h"
#include "node/replication/replication_log.h"

namespace holdfast::node {

class LinkedClient;
class Node;

class ProxyLinks final : public LinkControl {
 public:
  struct Hooks {
    std::function<void()> start_stream;     // as for the first replica
    std::function<void()> record_position;  // makes the AOF say where in the stream it is, and that receipts follow
    std::function<Result<>(server::Session&)> add_watcher;  // takes over the connection of a PROXY WATCH
    std::function<size_t()> count_watchers;
    std::function<bool()> is_announced;  // replica-announced
  };
  // Must outlive the server's connections.
  ProxyLinks(Node& node, ReplicationLog& stream, Hooks hooks);

  void set_receipts(bool on) { mode_.configure(on); }
  void limit_memory(uint64_t receipt_bytes, uint64_t max_memory);
  // Closes all links without executing or sending anything more, so that their proxies look for the primary.
  void drop_all();
  void history_changed();  // the stream may have a new replication ID or offset
  void end_turn();
  void tick();

  // --- LinkControl.
  void open(Call& call, bool resume) override;
  void watch(Call& call) override;
  void open_trunk(Call& call) override;
  void open_read_only(Call& call) override;
  void report_status(Call& call) override;
  bool apply_record(Call& call) override;
  void published(std::string_view channel, std::string_view text, bool to_shard, bool replayed) override;
  void notified(std::string_view channel, std::string_view text, bool received) override {
    events_.notified(channel, text, received);
  }
  void share_script(Call& call, const scripting::Script& script) override;
  void scripts_flushed(Call& call) override;
  void run_queued(server::Session& session, std::span<const std::string_view> args,
                  const std::function<void()>& run) override;
  Millis blocks(server::Session& session, Millis timeout, std::span<const std::string> run_as) override;
  void wake(server::Session& session, const std::function<void()>& attempt) override;
  void replica_synced() override;
  void prepare_handover() override;
  void prepare_shutdown() override;
  bool retire_subscribers() override;
  bool in_use() const override { return in_use_; }
  std::shared_ptr<const std::string> snapshot() const override;
  void load(std::string_view record) override;
  void receipts_follow(int64_t offset) override;
  Memory memory() const override;
  Facts facts() const override;

  // --- For LinkedClient.
  int64_t offset() const { return stream_.offset(); }
  HeldRequests& held() { return held_; }
  HeldInput& held_input() { return held_input_; }
  void take_deliveries(std::string_view deliveries);
  bool awaits_clients() const { return returning_.waiting(); }
  bool holds_for_clients(server::Session& session, ReturningClients::Sees sees);
  void client_returned(bool subscriber, link::LinkId former_link);
  void subscriber_lost(link::LinkId link) { returning_.subscriber_lost(link); }
  void count_silent(bool silent) { silent ? ++silent_links_ : --silent_links_; }
  RunningRequest& running() { return running_; }
  ReceiptFlow& receipts() { return flow_; }
  Subscribers& subscribers() { return subscribers_; }
  KeyspaceEvents& events() { return events_; }
  LinkWatches& watches() { return watches_; }
  // Returns whether the function's library has been changed or deleted since this node got its replication ID.
  bool has_replaced_function(std::string_view name) const;
  void remove(link::LinkId link);
  void remember_ended(link::LinkId link);

  // --- For the other parts.
  Instant age_clock() const;
  bool may_add_record() const;
  void add_record(std::string_view record, bool logged);   // to the effects of the current command
  void send_record(std::string_view record, bool logged);  // It need not be called from a command.

 private:
  struct Greeting;
  std::optional<Greeting> read_greeting(Call& call) const;  // replies with the error if there is none
  std::optional<std::string> refusal_to_open(bool resume) const;
  std::unique_ptr<LinkedClient> add_link(Call& call, const Greeting& greeting, std::optional<int64_t> resumed_from);
  bool release(link::LinkId link);  // closes it if it is open; returns false if its client was disconnected on purpose
  std::expected<Resumption, link::Refusal> judge(const link::Claim& claim);
  bool is_settled() const;
  bool may_resume() const;
  uint64_t assign_client_id(server::Session& session);
  void announce_subscribers();
  void begin_use(bool loading);
  void add_script(std::string_view text, bool loaded);

  Node& node_;
  ReplicationLog& stream_;
  const Hooks hooks_;
  bool in_use_ = false;
  RunId history_;           // the replication ID under which the links were opened
  bool announced_ = false;  // the replicas have been told of links under this ID
  RunId settled_history_;   // the last replication ID under which is_settled() was true
  uint64_t last_client_id_ = 0;
  std::unordered_map<std::string, size_t> inherited_functions_;  // the hashes of their code when `history_` began

  ReturningClients returning_;
  std::optional<uint64_t> announced_subscribers_;  // empty if a replica may not know the count

  std::unordered_map<link::LinkId, LinkedClient*> links_;
  size_t silent_links_ = 0;
  std::unordered_set<link::LinkId> ended_;  // links whose clients this node has disconnected
  std::deque<std::pair<Instant, link::LinkId>> ended_order_;

  HeldRequests held_{node_};
  HeldInput held_input_;
  RunningRequest running_;
  bool paused_ = false;  // writes, at the end of the last turn

  ReceiptTable receipts_;
  SnapshotCopies snapshot_copies_;
  bool has_replicated_ = false;  // this node has been a replica, or has had one
  ReceiptMode mode_{*this, node_, stream_, receipts_};
  ReceiptFlow flow_{*this, node_, stream_, receipts_, mode_};
  Subscribers subscribers_{*this, node_, stream_};
  KeyspaceEvents events_{*this, node_, stream_};
  LinkWatches watches_{*this, node_, stream_};
  // Receipts and messages do not age while a replica hears nothing from its primary, however long the outage lasts.
  int64_t seen_offset_ = 0;
  Instant moved_at_, ticked_at_;
  Nanos stalled_{0};
};

}  // namespace holdfast::node
