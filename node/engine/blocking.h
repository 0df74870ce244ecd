// Runs commands that wait for keys: suspends a client that finds nothing, and runs its command again when one of the
// keys has been touched, until it finds something or its time is up. Executor thread only.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/session/session.h"
#include "node/engine/blocked_clients.h"

namespace holdfast::node {

struct Call;
class Entry;
class Node;

class Blocking {
 public:
  explicit Blocking(Node& node) : node_(node) {}

  struct Options {
    ValueType type = ValueType::list;      // of which it takes an element
    std::string_view group = {};           // of the streams; it is run again also when the group or the key has gone
    std::span<const StreamId> after = {};  // if it only reads: for each key, behind which entry
    std::span<const std::string> run_as = {};  // these words instead of the command's (XREAD with its "$" resolved)
    std::optional<Millis> claim_idle = {};     // it also takes entries that have been pending for so long
    std::optional<Millis> again_in = {};       // it is run again then, even if no key has been touched
    std::string_view timeout_error = {};       // a literal that replaces the null reply of a timeout
  };
  // Makes the client of `call` wait until one of the keys holds what it needs, for `timeout` at most (0: for ever). Its
  // command is then run again with call.woken set; if that calls block() again, the client keeps its place. Where a
  // client cannot wait (in a transaction, from a log or the primary), replies with `reply` at once. The handler must
  // not have replied.
  void block(Call& call, std::span<const std::string_view> keys, Millis timeout, BlockedReply reply,
             const Options& options);

  // Returns the observer that must learn of changes to keys.
  KeyspaceObserver& observer() { return clients_; }
  // Makes serve() look at the clients that wait for this key, though the key has not changed (XGROUP DESTROY).
  void touched(int db, std::string_view key) { clients_.touched(db, key); }
  // Runs the commands of clients that wait for touched keys. Does nothing in the middle of a transaction or a script.
  void serve() {
    if (clients_.any_ready()) serve_ready();
  }

  // Returns whether the client waits for keys.
  bool waits(const server::Session& session) const { return clients_.find(session.id) != nullptr; }
  // Ends a client's wait with the reply of a timeout, or with an error.
  void end_wait(server::Session& session, std::string_view error = {});
  // Ends the waits that have timed out, and runs commands again whose time has come. Called at the time given to
  // ProcessControl::wake_at().
  void end_overdue();
  // Ends all waits with an error and disconnects the clients, because this node has become a replica.
  void end_all();
  // Ends the waits for keys that are no longer served here, in cluster mode, with the error that says so.
  void end_redirected();
  // Serves a client again that was passed over because its proxy was silent.
  void reinstate(uint64_t client);
  // Forgets a client that has gone.
  void forget(uint64_t client);
  size_t waiting_clients() const { return clients_.size(); }
  size_t clients_with_timeout() const { return clients_.with_deadline(); }
  size_t awaited_keys() const { return clients_.key_count(); }
  size_t awaited_group_keys() const { return clients_.group_key_count(); }

 private:
  void serve_ready();
  void serve_key(const BlockedClients::Key& key);
  bool news_for(const Entry* entry, std::string_view group) const;
  void try_again(uint64_t client, std::string_view key);
  void run_due();
  void run_again_in(uint64_t client, std::optional<Millis> wait);
  // Returns null if the client does not wait or is closing.
  server::Session* waiting_session(uint64_t client) const;

  Node& node_;
  BlockedClients clients_;
  std::map<uint64_t, server::Session*> sessions_;  // of those, by client
  bool serving_ = false;
};

}  // namespace holdfast::node
