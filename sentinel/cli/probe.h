// One attempt to ask a server, and what its outcome means for an operator. Pure.
#pragma once

#include <cstdint>
#include <expected>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/login.h"
#include "common/resp/reply.h"
#include "sentinel/cli/target.h"
#include "sentinel/metrics/failover_json.h"

namespace holdfast::sentinel::cli {

enum class Fault : uint8_t {
  none,
  unresolved,  // The name has no address.
  refused,     // The host is up, but nothing listens on the port.
  silent,      // The host is down, or a firewall drops the packets.
  closed,      // The server has closed the connection, or does not speak the protocol.
  wrong_password,
  needs_password,  // This host has none to send.
  rejected,        // The server has replied with another error.
};

struct Probe {
  Server server;
  Fault fault = Fault::silent;
  std::string detail;
  std::vector<resp::Reply> replies;  // without those to the login
  bool is_login_refused = false;     // The replies are then those to the default user.
};

Probe failed_probe(const Server& server, const Error& error, bool in_dns);
// `replies` begins with those to the login's commands. Only the first of the others must be a success.
Probe answered_probe(const Server& server, access::Login login, std::span<const resp::Reply> replies);

struct Explanation {
  std::string cause, next_step;
};

// `password_file` is where this host has its password, if it is in a file. The explanation also covers `alike`, which is the
// member's other server if that has failed in the same way.
Explanation explain(const Probe& probe, std::string_view password_file, const Probe* alike = nullptr);

// Explains a failure in the terms of `holdfast-sentinel --status`, whose options differ and which knows only one address.
std::string status_failure(const Probe& probe);

// Parses the replies to SENTINEL API. Fails if any of them is an error or not JSON, or if the login was refused.
std::expected<std::vector<Json>, Probe> documents_of(const Probe& sentinel);
// Combines the sentinels' replies about their failover histories, because each misses what happened while it was down.
// A failover appears once, as its leader saw it if that has replied. Fails with the first probe if none has a history.
std::expected<Json, Probe> merged_history(std::span<const Probe> sentinels);

// These read the replies to the commands that the first two functions return.
std::vector<std::vector<std::string>> sentinel_questions(const std::string& group);
std::vector<std::vector<std::string>> node_questions();
std::optional<Json> view_of(const Probe& sentinel);
bool lacks_group(const Probe& sentinel);
bool is_strict(const Probe& node);
// Returns the password hashes of the applications' user, or nothing if the node has not shown such a user.
std::optional<std::vector<std::string>> app_hashes(const Probe& node);
bool lacks_app_user(const Probe& node);
// Returns whether the node has such a user, with other keys or commands than init gives it.
bool has_custom_app_user(const Probe& node);
bool accepts_app_password(const Probe& node, const access::Passwords& passwords);  // any one of them

// Returns whether the view comes from a sentinel that reaches a majority.
bool is_informed(const Json& view);
// Returns whether that sentinel also reaches the primary, if there is one. Otherwise the fault may be in its own connection.
bool is_conclusive(const Json& view);
// Finds a member of a view's group by its name, or by its node's address with or without the port.
Result<Json> member_named(const Json& group, const std::string& wanted);
// Returns the first sentinel with a conclusive view, or else with an informed one, or else with any, or else null.
const Probe* best_view(std::span<const Probe> sentinels);

}  // namespace holdfast::sentinel::cli
