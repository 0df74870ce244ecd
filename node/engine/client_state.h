// What the node keeps for each client beside the session.
#pragma once

#include <cstddef>
#include <cstdint>

#include "common/session/session.h"
#include "node/replication/acknowledgements.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

class ClientState final : public server::SessionData {
 public:
  // Returns the client's state, which is created at the first call.
  static ClientState& of(server::Session& session) {
    if (session.data == nullptr) session.data = std::make_unique<ClientState>();
    return static_cast<ClientState&>(*session.data);
  }
  static const ClientState* if_any(const server::Session& session) {
    return static_cast<const ClientState*>(session.data.get());
  }

  size_t queued_bytes() const override { return transaction.queued_bytes(); }
  size_t memory_bytes() const override {
    return sizeof *this + transaction.queued_bytes() + transaction.watched_bytes();
  }

  // Ends ASKING, which holds for the next command, or for the next transaction. To be called before each command that
  // Redirections::serves() does not let pass.
  void begin_command() {
    if (asking > 0 && !transaction.open()) --asking;
  }

  Transaction transaction;
  uint8_t asking = 0;           // for how many commands, with the present one, ASKING holds
  bool reads_replicas = false;  // READONLY
  bool sent_hello = false;      // so it is a sentinel
  bool changes_group = false;   // its waiting or queued command was a change of replicated settings when it arrived
  bool script_grew = false;     // its last script under memory pressure called a command that needs memory
  int64_t written_offset = 0;   // the replication offset after this client's last write: WAIT's target
  AofOffset aof_offset{};       // and that of the append-only file: WAITAOF's
  Acknowledgements::WaitToken wait_token = 0;  // while it waits for replicas
  enum class Wait : uint8_t { wait, waitaof, setslot, move };
  Wait waits_in = Wait::wait;  // the command that does
  struct InTimedWait;
  server::CountedState<InTimedWait> wait_ends;  // that wait has a timeout
};

// A sentinel names its connection before the first PING, unless it may not use CLIENT.
inline bool is_sentinel(const server::Session& session) {
  const ClientState* state = ClientState::if_any(session);
  return (state != nullptr && state->sent_hello) ||
         (session.name.starts_with("sentinel-") && session.name.ends_with("-cmd"));
}

}  // namespace holdfast::node
