// The proxy's driver: owns the clients, serves them in turns, acts on the changes of their state, and publishes what
// it sees. See docs/internals/proxy.md. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <unordered_map>
#include <vector>

#include "common/http/server.h"
#include "common/net/send_batch.h"
#include "common/net/timer.h"
#include "common/tls/service.h"
#include "sentinel/proxy/core/interruptions.h"
#include "sentinel/proxy/core/outage.h"
#include "sentinel/proxy/io/client.h"
#include "sentinel/proxy/io/listeners.h"
#include "sentinel/proxy/io/proxy_passwords.h"
#include "sentinel/proxy/io/read_router.h"
#include "sentinel/proxy/io/sentinel_links.h"
#include "sentinel/proxy/io/site_probe.h"
#include "sentinel/proxy/io/upstream.h"
#include "sentinel/proxy/proxy_report.h"

namespace holdfast::sentinel::proxy {

class Channel;
struct Offer;

class ProxyServer final : private Client::Owner, private Listeners::Owner, private Upstream::Owner {
 public:
  ProxyServer(boost::asio::io_context& io, const Clock& clock, const ProxyOptions& options, ProxyPasswords& passwords,
              tls::Service& tls);

  Result<> listen(net::InheritedSockets* inherited);  // which may be null
  void start();
  // Stops listening, drains each client, and then stops the event loop.
  void shut_down();

  // --- A takeover, in the order of its steps; see server_takeover.cc.
  std::vector<int> listening_sockets() const;
  void add_connectivity(Offer& offer);
  // Fails if the old process reaches a sentinel or the primary, and this one does not. It runs the event loop, so call
  // it before listen().
  Result<> check_connectivity(const Offer& offer);
  // A link that cannot be passed must be resumed, which some requests in flight prevent. This pauses the input of such
  // links until resume_input(), and returns whether their replies have arrived.
  bool settle_unpassable_links();
  void resume_input();
  Result<size_t> send_state(Channel& channel);  // returns the number of clients sent
  Result<> receive_state(Channel& channel);     // between listen() and start()
  size_t retire();  // closes what send_state() has sent, and shuts down; returns the number of clients left

 private:
  void describe(Fields& field);
  using PassedTrunks = std::vector<TrunkPool::Passed>;
  std::vector<Client*> passable_clients(const PassedTrunks& trunks) const;
  Result<> receive_trunk(Channel& channel, PassedTrunks& trunks);
  Result<> receive_client(Channel& channel, const PassedTrunks& trunks);

  size_t client_count() const override { return clients_.size() - (watcher_ != 0 ? 1 : 0); }
  void add_client(std::unique_ptr<net::Transport> transport, bool read_only) override;
  Client* find(uint64_t id) override;
  Route& route_of(const Client& client) { return client.core.read_only() ? static_cast<Route&>(reads_) : primary_; }

  void serve_soon(Client& client) override;
  void request_turn();
  void turn();
  void read(Client& client);
  void serve(Client& client);
  void serve_in_groups();
  void follow_state(Client& client);
  void state_changed(Client& client);
  void note_arrival(Client& client);
  void note_end(Client& client);
  void remove(Client& client);
  MemoryBudget& memory_budget() override { return budget_; }
  void report_deliveries();
  void limit_memory();
  void confirm_later(Client& client);

  void connect_ended(Client& client) override;
  void primary_changed();
  void replace_silent_links();
  void replace_outdated_links(const Client& watcher);
  void take_notice(const link::RunningNotice& notice) override;
  void name_request(const link::RunningNotice& notice);
  void notices_lost(Loss loss) override;

  void observe_outages();
  void end_outage();
  void stop_if_drained();
  void sweep();
  void add_event(std::string text);

  boost::asio::io_context& io_;
  const Clock& clock_;
  const ProxyOptions& options_;
  ProxyPasswords& passwords_;
  tls::Service& tls_;
  net::Encryption* const outgoing_encryption_;
  Instant now_;  // of the current event

  Listeners listeners_;
  std::unique_ptr<http::Server> http_;
  SentinelLinks sentinels_;
  TrunkPool trunks_;
  Upstream primary_;
  ReadRouter reads_;
  SiteProbe site_probe_;
  Outage outage_{options_.hold_time}, read_outage_{options_.hold_time};
  link::RunningNotice last_notice_;  // that was evidence
  link::RunningNotice running_;      // the last notice of any kind; the node repeats it for a process that takes over
  Quarantine quarantine_;
  Interruptions interruptions_;

  MemoryBudget budget_{options_.max_memory};
  bool deliveries_are_urgent_ = false;  // only within a turn
  std::string deliveries_;              // not reported yet
  std::unordered_map<uint64_t, std::unique_ptr<Client>> clients_;
  uint64_t next_id_ = 1;
  // A link without a client. It shows whether the primary serves, and prepares the replicas before the first client.
  uint64_t watcher_ = 0;
  Instant next_watcher_;
  bool partitioned_ = false;  // the primary's host fell silent, and the watcher has had no link since
  Instant healing_until_;     // until then, a link that stalls is blamed on the last partition
  std::vector<Client*> scheduled_, serving_;
  net::SendBatch send_batch_;
  bool turn_posted_ = false;
  std::vector<uint64_t> unconfirmed_;
  std::vector<char> buffer_;  // for every read

  net::Timer confirm_timer_, sweep_timer_;
  std::optional<Instant> draining_since_;
  bool told_of_relay_ = false;
  ProxyFacts facts_;
};

}  // namespace holdfast::sentinel::proxy
