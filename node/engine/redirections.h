// Redirects a request whose keys another node of the cluster serves. The rules are in node/cluster/routing; this class
// looks up what they need to know about the keys, the client and the options. Exists only in cluster mode. Executor
// thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "node/cluster/routing/route.h"
#include "node/engine/admission.h"
#include "node/engine/cluster_control.h"
#include "node/engine/request.h"
#include "node/keyspace/keyspace.h"

namespace holdfast::node {

// Returns what decides which addresses of the members this client is shown.
cluster::Viewer viewer_of(const Node& node, const server::Session& session);

class Redirections {
 public:
  Redirections(Node& node, ClusterControl& control);

  // Returns true if the request has no key, or one key whose slot is served here for every client. This is the usual
  // case, and costs one look-up in a bitmap. The request must carry the hash of its first key.
  bool serves(const Request& request) {
    if (request.session.data != nullptr && asks(request.session)) [[unlikely]]
      return false;
    if (table_ == nullptr || table_->version() != seen_version_) [[unlikely]]
      look_again();
    if (request.has_one_key()) return served_.has(Keyspace::slot_of_hash(request.context.hashes.key.hash));
    const command::CommandSpec& spec = request.spec();
    return spec.keys.first == 0 && spec.find_keys == nullptr && !spec.has(command::kRunsTransaction);
  }

  // Returns the error that redirects a client's request, or refuses it because of its slots; nullopt if it is executed
  // here.
  std::optional<std::string> refusal(const Request& request) const;
  // Does the same for a command that a script calls.
  std::optional<std::string> refusal_in_script(ScriptRights& rights, const Request& request) const;
  // Does the same for the request of a client that is already blocked.
  std::optional<std::string> refusal_to_wait(const Request& request) const;

  // Returns true once after each change of the cluster that may concern waiting clients.
  bool changed();

 private:
  struct Found;
  // A client that waits is not sent away by ASK.
  enum class Purpose : uint8_t { run, wait };

  static bool asks(const server::Session& session);
  void look_again();
  Found find(const Request& request, uint64_t flags, Purpose purpose) const;
  std::optional<std::string> error(const Found& found, const server::Session& session) const;
  bool lacks(std::string_view key) const;

  Node& node_;
  ClusterControl& control_;
  const Keyspace& keys_;
  const cluster::Table* table_ = nullptr;  // from the first request on
  cluster::SlotSet served_;                // by always_served(), as of seen_version_
  uint64_t seen_version_ = 0;
  uint64_t told_version_ = 0;  // as of the last changed()
};

}  // namespace holdfast::node
