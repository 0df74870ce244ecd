// The server that receives restored keys. It follows the group's primary through failovers.
#pragma once

#include <expected>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "sentinel/cli/io/group_client.h"
#include "sentinel/cli/io/pipeline.h"
#include "sentinel/cli/io/terminal.h"

namespace holdfast::sentinel::cli {

class RestoreTarget {
 public:
  // Finds the server and logs in. Among this host's groups, it prefers the one with the name `archived_group`.
  static Result<RestoreTarget> open(const Request& request, const std::string& archived_group, ProgressLine& progress);

  bool has_member_here() const { return has_member_here_; }  // Each restored key then also takes this host's memory.

  // Connects to the current primary, and waits for one during a failover. The database is then 0.
  Result<> reconnect();
  Result<> select(int database);
  // Sends the commands again if a failover gets in the way, so some may run twice. Other error replies are returned.
  Result<Replies> exchange(const CommandBatch& commands);
  bool has_repeated() const { return repeated_; }  // the last exchange

  std::string current_info();  // Returns "" instead of waiting for a server that has failed.

  // Returns the failure for an error reply about `subject`, such as "the key cart:1".
  std::unexpected<Error> refusal(std::string_view subject, std::string_view error) const;

  // These describe the server as it was at the last connection.
  const std::string& info() const { return info_; }
  std::string title() const;
  bool is_valkey() const;
  bool keeps_acknowledged_writes() const;  // through a failover
  std::string replication_id() const;

 private:
  struct Setback {
    Error error;
    bool may_pass = false;
  };
  using Attempt = std::expected<void, Setback>;

  RestoreTarget(GroupClient client, std::vector<Server> nodes, ProgressLine& progress)
      : client_(std::move(client)), nodes_(std::move(nodes)), progress_(&progress) {}

  std::expected<Server, Setback> ask_sentinels() const;
  Attempt connect_to(const Server& server);
  Attempt connect_once();
  Result<> persist(const std::function<Attempt()>& attempt);

  GroupClient client_;
  std::vector<Server> nodes_;  // If there are any, one of them is the primary, and no sentinel is asked.
  ProgressLine* progress_;
  std::unique_ptr<Pipeline> connection_;
  Server server_;
  std::string info_;
  int database_ = 0;
  bool repeated_ = false, has_connected_ = false, has_member_here_ = false;
};

}  // namespace holdfast::sentinel::cli
