// Propagates the effects of executed commands to the AOF and the replicas.
//
// Effects are gathered over one execution unit (a client's command, a whole EXEC, one slice of the active expiry) and
// fed to every sink exactly once, in order, when the unit ends. If a unit has several effects, they are wrapped in
// MULTI/EXEC, so that a replica or a restart sees all of them or none. The active expiry's deletions are not wrapped,
// since each stands alone. Executor thread only.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/keyspace/effect_sink.h"
#include "node/transactions/transaction.h"

namespace holdfast::node {

class Effects {
 public:
  // What a sink is for: some effects concern replicas only (PUBLISH).
  enum class SinkKind : uint8_t { log, stream };
  void add_sink(EffectSink& sink, SinkKind kind) { sinks_.push_back({&sink, kind}); }
  void remove_sink(EffectSink& sink) {
    std::erase_if(sinks_, [&](const Sink& known) { return known.sink == &sink; });
  }
  // Off while the AOF is replayed, since it already contains those commands.
  void set_enabled(bool enabled) { enabled_ = enabled; }

  // Returns whether any sink listens. If none does, callers need not create effects.
  bool wanted() const {
    if (!enabled_) return false;
    for (const Sink& known : sinks_) {
      if (known.sink->listening()) return true;
    }
    return false;
  }

  bool wanted_by(SinkKind kind) const;

  // Which kinds of sinks an effect is for, as bits.
  enum class Reach : uint8_t { none = 0, log = 1, replicas = 2, all = 3 };

  // Adds an effect to the current unit. The arguments are copied.
  void push(const Effect& effect, Reach reach = Reach::all);
  // Adds an effect that limit_reach() cannot suppress, such as the deletion of an expired key.
  void push_always(const Effect& effect) { keep(effect, Reach::all, false); }
  // Adds an optional effect that earlier versions reject. It follows the unit's transaction, because inside it they
  // would drop the whole transaction.
  void push_behind(const Effect& effect) { keep(effect, most_reach_, true); }
  // Adds a record that describes the unit's effects to the replicas. They get both in one transaction, even if the unit
  // needs none otherwise. The AOF is not affected.
  void push_remark(const Effect& effect);
  // Adds a stream record that must be in one transaction with the unit's other effects, in the AOF too.
  void push_record(const Effect& effect);
  bool has_record() const { return has_record_; }  // whether one is pending
  // Adds what is probably the unit's only effect. Feeds it immediately, without a copy, if nothing is pending or held.
  void push_last(const Effect& effect, Reach reach = Reach::all);

  // Hold effects back between the two calls, since what several commands do (EXEC's, a script's) belongs together. May
  // be nested.
  void hold() { ++holds_; }
  void release() { --holds_; }
  bool held() const { return holds_ > 0; }

  // Narrows the reach of all that follows, until the next call (a script may keep effects from the AOF or the replicas).
  void limit_reach(Reach most) { most_reach_ = most; }

  // Drops the effects that were added after mark(), for a unit that is undone. They must have been held since then.
  struct Mark {
    size_t effects = 0, bytes = 0, packed_bytes = 0;
    bool has_record = false;
  };
  Mark mark() const {
    return {pending_.size(), pending_bytes_, pending_.empty() ? 0 : pending_.back().packed.size(), has_record_};
  }
  void discard_since(const Mark& mark);
  // Drops pending effects, for a process that ends in the middle of a script.
  void discard() { discard_since(Mark()); }

  // The envelope is one transaction around the effects of several units, which ends with the receipts of proxy links
  // (node/links). While enclosing() is on, the first effect opens it. Its owner must close it before the turn ends, and
  // before a snapshot or a change of role. Returns the previous setting.
  bool set_enclosing(bool on) { return std::exchange(enclosing_, on); }
  bool enclosing() const { return enclosing_; }
  struct Enclosed {
    uint64_t effects = 0;
    uint64_t changes = 0;  // of these: effects that are more than messages
  };
  Enclosed enclosed() const { return enclosed_; }  // counts since the start
  void open_envelope(int db, Reach reach);         // as an effect of this reach would
  bool envelope_open() const { return envelope_ != Reach::none; }
  bool envelope_is_logged() const { return envelope_ == Reach::all; }
  bool envelope_must_close() const { return !behind_envelope_.empty(); }
  void add_to_envelope(const Effect& effect) { feed(effect, envelope_silent_ ? Reach::none : envelope_); }
  // A silent envelope only counts effects, and the sinks get them as if there were none. The envelope must be closed.
  void set_envelope_silent(bool silent) { envelope_silent_ = silent; }
  void close_envelope();

  enum class Wrap : uint8_t { transaction, none };
  // Does nothing while the effects are held.
  void flush(Wrap wrap = Wrap::transaction) {
    if (!pending_.empty() && !held()) flush_pending(wrap);
  }

 private:
  struct Sink {
    EffectSink* sink;
    SinkKind kind;
  };
  struct Pending {
    int db;
    Reach reach;
    OwnedCommand command;  // empty if this only continues the packed effects
    bool behind = false;
    bool expiry = false;
    bool remark = false;
    std::string packed = {};  // the effects that follow it in a large unit
  };
  void keep(const Effect& effect, Reach reach, bool behind);
  bool pack(const Effect& effect, Reach reach, size_t bytes);
  void feed_packed(std::string& packed);
  void flush_pending(Wrap wrap);
  void feed(const Effect& effect, Reach reach);
  void feed_all(std::span<Pending> effects);

  bool enabled_ = true;
  bool has_record_ = false;
  Reach most_reach_ = Reach::all;
  int holds_ = 0;
  bool enclosing_ = false, envelope_silent_ = false;
  Reach envelope_ = Reach::none;  // the sinks that have got its MULTI
  Enclosed enclosed_;
  std::vector<Pending> behind_envelope_;
  std::vector<Sink> sinks_;
  std::vector<Pending> pending_;
  size_t pending_bytes_ = 0;
  std::vector<std::string_view> scratch_;
};

}  // namespace holdfast::node
