// The proxy's connections to one node: connects clients as its WaitingRoom admits them, and keeps the connection for
// PROXY WATCH. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <optional>
#include <string>
#include <string_view>

#include "common/net/timer.h"
#include "sentinel/proxy/core/blame.h"
#include "sentinel/proxy/core/waiting_room.h"
#include "sentinel/proxy/io/client.h"
#include "sentinel/proxy/io/primary_watch.h"
#include "sentinel/proxy/io/proxy_passwords.h"
#include "sentinel/proxy/io/route.h"
#include "sentinel/proxy/io/trunk_pool.h"

namespace holdfast::sentinel::proxy {

class Upstream final : public Route {
 public:
  class Owner {
   public:
    virtual Client* find(uint64_t id) = 0;
    virtual void connect_ended(Client& client) = 0;  // with or without a connection
    virtual void take_notice(const link::RunningNotice& notice) = 0;
    virtual void notices_lost(Loss loss) = 0;

   protected:
    ~Owner() = default;
  };
  // What the connections to all nodes have in common.
  struct Context {
    boost::asio::io_context& io;
    const Clock& clock;
    const ProxyOptions& options;
    const ProxyPasswords& passwords;
    net::Encryption* encryption;
    TrunkPool& trunks;
    Owner& owner;
    bool for_reads = false;
  };

  explicit Upstream(const Context& context);

  void set_address(const Endpoint& address);  // clients wait until there is one
  void distrust_trunks();                     // Later links get new ones.
  void keep_watching();                       // call it regularly

  void enter(Client& client) override {
    client.ticket = room_.enter(client.id, client.core.waits_for_reply(), client.core.is_subscriber());
  }
  void make_urgent(Client& client) { room_.make_urgent(*client.ticket); }
  void leave(Client& client) override;
  void admit(Instant now);
  bool has_queue() const { return room_.has_queue(); }  // Without one, admit() does nothing.
  void attempt_succeeded(Client& client) override;
  void attempt_failed(Client& client, std::string_view problem) override;
  bool is_down() const override { return down_since().has_value(); }

  const std::optional<Instant>& down_since() const { return room_.down_since(); }
  const WaitingRoom& room() const { return room_; }
  const std::string& problem() const { return problem_; }  // empty while the node serves

  void describe(Fields& field);  // see server_takeover.cc

 private:
  net::Connector::Options connector_options() const;
  void connect(Client& client);
  void connect_socket(Client& client, Instant began);
  void connect_ended(Client& client, Result<std::unique_ptr<net::Transport>> transport, Instant began);
  void fail_attempt(Client& client, std::string_view problem, WaitingRoom::Outcome outcome);
  void end_attempt(Client& client, WaitingRoom::Outcome outcome);

  const Context context_;
  std::optional<Endpoint> address_;
  PrimaryWatch watch_;
  WaitingRoom room_;
  net::Timer admit_timer_;
  std::optional<Instant> admit_at_;
  std::string problem_;
};

}  // namespace holdfast::sentinel::proxy
