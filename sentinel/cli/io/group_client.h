// Asks a group's servers, several at a time, and waits for their replies.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/time/clock.h"
#include "common/tls/service.h"
#include "sentinel/cli/probe.h"

namespace holdfast::sentinel::cli {

boost::asio::io_context& event_loop();

// Calls `done` five times a second until it returns true. Returns false once `limit` has passed; 0 means no limit.
bool wait_until(Seconds limit, const std::function<bool()>& done);

// Returns the target with REDISCLI_AUTH in place of each password that it does not have.
Target with_environment_password(Target target);

struct GroupView {
  Server source;
  Json status;
  std::string note;  // why this host's own sentinel is not the source
};

class GroupClient {
 public:
  using Commands = std::vector<std::vector<std::string>>;

  // Reads the passwords and certificates. `passwords` replaces the target's own.
  static Result<GroupClient> open(Target target, const access::Passwords& passwords = {});
  // Finds the target in this host's config files, or else assumes a sentinel on this host.
  static Result<GroupClient> open(const Request& request);

  const Target& target() const { return target_; }
  const access::Login& node_login() const { return node_login_; }
  net::Encryption* encryption() const { return encryption_.get(); }

  // Sends each server the questions for its role.
  std::vector<Probe> probe(std::span<const Server> servers) const;
  Probe send(const Server& server, const std::vector<std::string>& command) const;
  // Returns the documents at these paths of a sentinel's API, or else the failed probe.
  std::expected<std::vector<Json>, Probe> fetch(const Server& sentinel, const std::vector<std::string>& paths) const;
  // Returns the failovers that any of the sentinels knows, from this path of their API.
  std::expected<Json, Probe> history(const std::string& path) const;
  // Fails with an explanation for each sentinel if none of them answers.
  Result<GroupView> view() const;
  // Returns the one group in the view. Fails if there is none, or more than one.
  static Result<Json> group_in(const GroupView& view);
  // Returns that group, or nothing.
  std::optional<Json> try_group() const;

 private:
  using Enough = std::function<bool(const Probe& finished, bool late)>;

  std::vector<Probe> ask(std::span<const Server> servers, const Commands& commands, const Enough& enough,
                         Millis patience = Millis(3500)) const;

  Target target_;
  access::Login sentinel_login_, node_login_;
  std::shared_ptr<tls::Service> encryption_;
};

}  // namespace holdfast::sentinel::cli
