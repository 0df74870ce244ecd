// What the parts of one SiteMachine share.
#pragma once

#include <utility>

#include "node/sites/key_editor.h"
#include "node/sites/mesh.h"
#include "node/sites/publication.h"
#include "node/sites/rounds.h"

namespace holdfast::node::sites {

struct SiteContext {
  SiteContext(SiteOptions options, SiteEnvironment& env, SiteStore& store, SiteState& state)
      : options(std::move(options)), env(env), store(store), state(state) {
    edits.note_eviction = [this](Key key) { note_eviction(key); };
  }
  SiteContext(const SiteContext&) = delete;
  SiteContext& operator=(const SiteContext&) = delete;

  // A message may show changes to the site state, so the reply gate must know them first.
  void send(ConnectionId connection, const Message& message) {
    rounds.propagate();
    env.send(connection, encode_message(message));
  }
  void set_unshared() {
    if (!std::exchange(state.unshared, true)) record.state_changed();
  }
  // Returns whether the current round is overdue.
  bool is_stalled() const { return edits.prunable_since != 0; }
  // Nothing that this site has by now will be pruned.
  void prune_afresh() { edits.prunable_since = state.clock.issue(clock.now()); }
  // A key is gone here because it has expired, or because some site has evicted it.
  void note_eviction(Key key) {
    if (std::optional<UndeliveredKeys>& keys = env.continuity().undelivered) keys->add_eviction(key);
  }

  SiteOptions options;
  SiteEnvironment& env;
  SiteStore& store;
  SiteState& state;
  StateRecordWriter record;
  ConfirmedClock clock{env, options};
  Rounds rounds{env, store, state, record, clock};
  EditContext edits{store, state, record, ClearIndex(options.min_spent_cells), [this] { return this->env.wall_now(); }};
  PublicationCounts publications;
  Mesh mesh;
  uint64_t flushes_version = 1;  // It changes when the peers have to be sent the state's flushes.
  uint64_t durable_saves = 0;    // So many of edits.saves are known to be durable. It advances only in a stall.
  bool accepted_writes = false;
  int64_t peers_that_keep_keys = 0;
};

}  // namespace holdfast::node::sites
