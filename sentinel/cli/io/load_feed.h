// Fetches one node's live profile for `holdfast top`.
//
// The connection stays open and has one request at a time. So a saturated node is asked no more often than it replies, and the reply
// that follows a stall, which names its cause, is not lost to a timeout.
#pragma once

#include <cstdint>
#include <memory>
#include <span>
#include <string>

#include "common/net/resp_link.h"
#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/top_report.h"

namespace holdfast::sentinel::cli {

class LoadFeed final : private net::RespLink::Handler {
 public:
  LoadFeed(const GroupClient& client, const Server& node) : client_(client), load_{.server = node} {}
  ~LoadFeed() override { disconnect(); }
  LoadFeed(const LoadFeed&) = delete;
  LoadFeed& operator=(const LoadFeed&) = delete;

  // Sends a request unless one is outstanding, and connects if necessary.
  void ask();
  bool waiting() const { return waiting_; }
  const NodeLoad& load() const { return load_; }
  // Returns what has arrived since the last call.
  NodeLoad take();

 private:
  void on_link_up(net::RespLink&, const std::string&) override {}
  void on_link_push(net::RespLink&, const resp::Reply&) override {}
  void on_link_down(net::RespLink&, const Error& error) override;
  void receive(const Probe& probe);
  void report(const Probe& probe);
  void disconnect();

  const GroupClient& client_;
  NodeLoad load_;
  std::shared_ptr<net::RespLink> link_;
  int64_t cursor_ = 0;
  bool waiting_ = false, failed_ = false;
  Instant asked_at_{};
};

}  // namespace holdfast::sentinel::cli
