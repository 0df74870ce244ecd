// Asks the sentinels for the primary, at each of their announcements and once a second, and passes their answers to the
// PrimaryLocator. Executor thread only.
#pragma once

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "common/net/resp_link.h"
#include "common/net/timer.h"
#include "sentinel/proxy/core/primary_locator.h"
#include "sentinel/proxy/io/proxy_passwords.h"
#include "sentinel/proxy/proxy_options.h"

namespace holdfast::sentinel::proxy {

class SentinelLinks final : private net::RespLink::Handler {
 public:
  // Takes the replicas that one sentinel lists and does not consider down.
  using ReplicasListed = std::function<void(const std::vector<Endpoint>&)>;
  SentinelLinks(boost::asio::io_context& io, const Clock& clock, const ProxyOptions& options,
                const ProxyPasswords& passwords, net::Encryption* encryption, std::function<void()> primary_changed,
                ReplicasListed replicas_listed);
  ~SentinelLinks() override;

  void start() { tick(); }
  const PrimaryLocator& locator() const { return locator_; }
  Millis down_after() const { return down_after_; }  // 0 until a sentinel has reported it
  Instant busy_at() const { return busy_at_; }       // until when the sentinels are known to wait for a busy primary
  // Returns how long the sentinels may take to replace a busy primary, or 0 if the hold time covers that.
  Millis busy_patience() const;
  Millis busy_tolerance() const { return std::max(busy_timeout_, down_after_); }  // until a busy primary is down

  void describe(Fields& field);  // see server_takeover.cc

 private:
  struct Sentinel {
    std::shared_ptr<net::RespLink> link;  // null: not connected
    std::optional<Instant> asked;         // it has not answered since
    bool ask_again = false;
    std::set<std::string> problems;  // that have been logged since its last answer
  };

  void tick();
  void connect(const Endpoint& address, Sentinel& sentinel);
  void ask(const Endpoint& address);
  void answered(const Endpoint& address, std::span<const resp::Reply> replies);
  void disconnect(const Endpoint& address, const std::string& problem);
  void report_problem(const Endpoint& address, const std::string& problem);
  void list_replicas(const resp::Reply& replicas);
  void check_hold_time();

  void on_link_up(net::RespLink&, const std::string&) override {}
  void on_link_down(net::RespLink& link, const Error& error) override { disconnect(link.address(), error.text); }
  void on_link_push(net::RespLink& link, const resp::Reply& message) override;

  boost::asio::io_context& io_;
  const Clock& clock_;
  const ProxyOptions& options_;
  const ProxyPasswords& passwords_;
  net::Encryption* const encryption_;
  const std::function<void()> primary_changed_;
  const ReplicasListed replicas_listed_;
  PrimaryLocator locator_;
  std::map<Endpoint, Sentinel> sentinels_;
  net::Timer timer_;
  Millis down_after_{0}, busy_timeout_{0};
  Instant busy_at_;
  bool told_of_hold_time_ = false, told_of_replicas_ = false;
};

}  // namespace holdfast::sentinel::proxy
