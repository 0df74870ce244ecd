// Tells a client of a cluster's node where a request with keys is to be executed, if not here. The rules are in
// node/cluster/routing; this looks up what they need to know of the keys, the client and the options. Exists only in
// cluster mode. Executor thread only.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/command/command_spec.h"
#include "common/command/command_table.h"
#include "common/session/session.h"
#include "node/cluster/routing/route.h"
#include "node/engine/admission.h"
#include "node/engine/cluster_control.h"
#include "node/keyspace/keyspace.h"

namespace holdfast::node {

class Redirections {
 public:
  Redirections(Node& node, ClusterControl& control);

  // Returns true if the request has no key, or one whose slot is served here whoever asks. This is the usual case, and
  // takes a look at a bitmap if the key's hash is known.
  bool serves(const server::Session& session, const command::CommandInfo& command,
              std::span<const std::string_view> args) {
    if (session.data != nullptr && asks(session)) [[unlikely]]
      return false;
    if (table_ == nullptr || table_->version() != seen_version_) [[unlikely]]
      look_again();
    size_t key = key_places_[static_cast<size_t>(command.id)];
    if (key >= kUpToLast) [[unlikely]] {
      if (key >= kNoKeys) return key == kNoKeys;
      key -= kUpToLast;
      if (args.size() != key + 1) return false;
    }
    return served_.has(Keyspace::slot_of_hash(keys_.key_hash(0, args[key])));
  }

  // Returns the error that redirects a client's request, or refuses it because of its slots; nullopt if it is executed
  // here. `flags`: see Admission::Request.
  std::optional<std::string> refusal(const server::Session& session, const command::CommandInfo& command,
                                     uint64_t flags, std::span<const std::string_view> args) const;
  // Does the same for a command that a script calls for `caller`.
  std::optional<std::string> refusal_in_script(ScriptRights& rights, const server::Session& caller,
                                               const command::CommandInfo& command,
                                               std::span<const std::string_view> args) const;
  // Does the same for a client that already waits for keys with this command.
  std::optional<std::string> refusal_to_wait(const server::Session& session, const command::CommandInfo& command,
                                             std::span<const std::string_view> args) const;

  // Returns true once after each change of the cluster that may concern waiting clients.
  bool changed();

 private:
  struct Found;
  // A client that waits is not sent away by ASK.
  enum class Purpose : uint8_t { run, wait };

  static bool asks(const server::Session& session);
  void look_again();
  Found find(const server::Session& session, const command::CommandSpec& spec, uint64_t flags,
             std::span<const std::string_view> args, Purpose purpose) const;
  std::optional<std::string> error(const Found& found, const server::Session& session) const;
  bool lacks(std::string_view key) const;

  Node& node_;
  ClusterControl& control_;
  const Keyspace& keys_;
  // Where each command has its keys, by id: the position of its only key; kUpToLast above that of the first, if all
  // arguments from there on are keys; kNoKeys; or that it takes more to say.
  static constexpr uint8_t kUpToLast = 128, kNoKeys = 254, kUnclear = 255;
  static uint8_t key_place(const command::CommandSpec& spec);
  std::vector<uint8_t> key_places_;
  const cluster::Table* table_ = nullptr;  // from the first request on
  cluster::SlotSet served_;                // by always_served(), as of seen_version_
  uint64_t seen_version_ = 0;
  uint64_t told_version_ = 0;  // as of the last changed()
};

}  // namespace holdfast::node
