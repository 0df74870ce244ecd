// Asks a running sentinel for parts of its HTTP API, over its ordinary port (SENTINEL API). Waits for the answers: for
// programs that do nothing else.
#pragma once

#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "common/access/login.h"
#include "common/net/resp_link.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel {

class StatusClient final : private net::RespLink::Handler {
 public:
  // `encryption`: null for none; it must outlive the client.
  StatusClient(boost::asio::io_context& io, Endpoint sentinel, access::Login login, net::Encryption* encryption);
  ~StatusClient() override;

  // Returns the answers in order. An error says in words for the user what is wrong: nobody listens there, the password,
  // another program. The next call connects anew.
  Result<std::vector<Json>> ask(const std::vector<std::string>& paths);

 private:
  void on_link_up(net::RespLink&, const std::string&) override {}
  void on_link_down(net::RespLink& link, const Error& error) override;
  void on_link_push(net::RespLink&, const resp::Reply&) override {}

  void connect();
  Result<> log_in();
  Result<std::vector<resp::Reply>> execute(const std::vector<net::RespLink::Command>& commands);
  Error explained(const Error& error) const;
  Error explained_refusal(const std::string& reply) const;

  boost::asio::io_context& io_;
  const Endpoint sentinel_;
  const access::Login login_;
  net::Encryption* const encryption_;
  std::shared_ptr<net::RespLink> link_;  // null: not connected
  std::optional<Error> failure_;
};

}  // namespace holdfast::sentinel
