// Connects the clients of the read port to the nodes that the ReplicaChooser names, and moves them between nodes. See
// docs/internals/proxy.md. Executor thread only.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <vector>

#include "sentinel/proxy/core/replica_chooser.h"
#include "sentinel/proxy/core/slow_reads.h"
#include "sentinel/proxy/io/sentinel_links.h"
#include "sentinel/proxy/io/status_probe.h"
#include "sentinel/proxy/io/upstream.h"
#include "sentinel/proxy/read_report.h"

namespace holdfast::sentinel::proxy {

class ReadRouter final : public Route {
 public:
  ReadRouter(const Upstream::Context& context, const SentinelLinks& sentinels, Client::Owner& server);

  void listed(const std::vector<Endpoint>& replicas);  // by a sentinel
  // Call it after each turn.
  void admit(Instant now) {
    if (!readers_.empty()) admit_readers(now);
  }
  void sweep(Instant now);                                        // call it regularly
  void follow_cursor(Client& client, uint64_t tag, Instant now);  // moves it to the node that has begun its scan
  ReadFacts facts() const;
  const ReplicaChooser& chooser() const { return chooser_; }

  // --- Route.
  void enter(Client& client) override;
  void leave(Client& client) override;
  void attempt_succeeded(Client& client) override;
  void attempt_failed(Client& client, std::string_view problem) override;
  bool is_down() const override;

  // --- A takeover; see server_takeover.cc.
  void describe(Fields& field);
  void describe_client(Fields& field, const Client& client);

 private:
  // The connections to one node.
  struct Target final : Upstream::Owner {
    Target(ReadRouter& router, const Endpoint& address);
    Client* find(uint64_t id) override { return router.context_.owner.find(id); }
    void connect_ended(Client& client) override;
    void take_notice(const link::RunningNotice& notice) override { router.take_notice(*this, notice); }
    void notices_lost(Loss loss) override { router.notices_lost(*this, loss); }

    ReadRouter& router;
    const Endpoint address;
    Upstream upstream;
    StatusProbe probe;
    bool supported = false;
    std::optional<Standing> logged;
    link::RunningNotice notice;  // the last one
    uint64_t noticed_client = 0;
  };
  struct Reader {
    std::optional<Endpoint> node;
    Instant placed_at;
    bool linked = false;
    std::optional<Instant> lost_at;  // its link was lost, and it is not known yet whether the node has failed
  };

  Client& client_of(uint64_t id) const { return *context_.owner.find(id); }
  Millis down_after() const;
  void add_targets();
  void update(Instant now);
  void admit_readers(Instant now);
  void place(Client& client, Reader& reader, Instant now);
  void assign(Reader& reader, const std::optional<Endpoint>& node, Instant now);
  void refused(Client& client);
  void move_clients(Instant now);
  void move(Client& client, Reader& reader, const Endpoint& node, Instant now);
  void detach(Client& client, Reader& reader, Instant now);
  void take_notice(Target& target, const link::RunningNotice& notice);
  void notices_lost(Target& target, Loss loss);
  void update_quarantine(Instant now);

  const Upstream::Context context_;
  const SentinelLinks& sentinels_;
  Client::Owner& server_;
  ReplicaChooser chooser_;
  SlowReads slow_reads_;
  std::vector<link::Fingerprint> quarantined_;
  std::map<Endpoint, Target> targets_;  // for each of the chooser's nodes
  std::map<uint64_t, Reader> readers_;  // by client ID
  // The clients that are in no Upstream. Those that could not be placed wait for the next update().
  std::set<uint64_t> to_place_, unplaced_;
  uint64_t moves_ = 0;
};

}  // namespace holdfast::sentinel::proxy
