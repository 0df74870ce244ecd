#include "sentinel/core/script_queue.h"

#include <algorithm>
#include <utility>

namespace holdfast::sentinel {

namespace {

constexpr Seconds kSupersededPatience{2};

bool waits(const ScriptQueue::Script& script) { return script.pid == 0; }

// Returns whether both tell clients of the same primary: `<script> <name> ...`.
bool same_primary(const ScriptQueue::Script& a, const ScriptQueue::Script& b) {
  const auto tells = [](const ScriptQueue::Script& s) {
    return s.kind == ScriptQueue::Kind::reconfiguration && s.argv.size() > 1;
  };
  return tells(a) && tells(b) && a.argv[1] == b.argv[1];
}

Instant end_of(const ScriptQueue::Script& script, const ScriptQueue::Limits& limits) {
  const Instant longest = script.since + limits.max_runtime;
  return script.superseded_at ? std::min(longest, *script.superseded_at + kSupersededPatience) : longest;
}

}  // namespace

std::optional<ScriptQueue::Script> ScriptQueue::add(Kind kind, std::vector<std::string> argv, Instant now) {
  Script added{.id = ++last_id_, .kind = kind, .argv = std::move(argv), .since = now};
  std::erase_if(scripts_, [&](const Script& s) { return waits(s) && same_primary(s, added); });
  for (Script& script : scripts_) {
    if (same_primary(script, added) && !script.superseded_at) script.superseded_at = now;
  }
  scripts_.push_back(std::move(added));
  if (scripts_.size() <= kMaxHeld) return std::nullopt;
  const auto oldest = std::find_if(scripts_.begin(), scripts_.end(),
                                   [](const Script& s) { return waits(s) && s.kind == Kind::notification; });
  if (oldest == scripts_.end()) return std::nullopt;
  Script given_up = std::move(*oldest);
  scripts_.erase(oldest);
  return given_up;
}

const ScriptQueue::Script* ScriptQueue::next_to_start(Instant now) const {
  for (const Kind kind : {Kind::reconfiguration, Kind::notification}) {
    if (running(kind) >= kMaxRunning) continue;
    const auto found =
        std::ranges::find_if(scripts_, [&](const Script& s) { return s.kind == kind && may_start(s, now); });
    if (found != scripts_.end()) return &*found;
  }
  return nullptr;
}

bool ScriptQueue::may_start(const Script& script, Instant now) const {
  return waits(script) && script.since <= now && std::ranges::none_of(scripts_, [&](const Script& other) {
           return !waits(other) && same_primary(other, script);
         });
}

void ScriptQueue::started(uint64_t id, int pid, Instant now) {
  const auto script = find(id);
  if (script == scripts_.end()) return;
  script->pid = pid;
  script->since = now;
  script->killed = false;
  ++script->tries;
}

const ScriptQueue::Script* ScriptQueue::next_to_kill(const Limits& limits, Instant now) {
  for (Script& script : scripts_) {
    if (waits(script) || script.killed || now < end_of(script, limits)) continue;
    script.killed = true;
    return &script;
  }
  return nullptr;
}

std::optional<ScriptQueue::Script> ScriptQueue::ended(uint64_t id, const End& end, const Limits& limits, Instant now) {
  const auto script = find(id);
  if (script == scripts_.end()) return std::nullopt;
  if (script->superseded_at) {
    scripts_.erase(script);
    return std::nullopt;
  }
  const bool again = (end.by_signal || end.code == 1) && script->tries < kMaxTries;
  if (again) {
    script->pid = 0;
    script->since = now + limits.retry_delay * (int64_t{1} << std::max(0, script->tries - 1));
    return std::nullopt;
  }
  Script over = std::move(*script);
  scripts_.erase(script);
  if (!end.by_signal && end.code == 0) return std::nullopt;
  return over;
}

std::optional<Instant> ScriptQueue::next_deadline(const Limits& limits) const {
  std::optional<Instant> next;
  for (const Script& script : scripts_) {
    const bool held = running(script.kind) >= kMaxRunning || !may_start(script, script.since);
    if (waits(script) ? held : script.killed) continue;
    const Instant at = waits(script) ? script.since : end_of(script, limits);
    if (!next || at < *next) next = at;
  }
  return next;
}

size_t ScriptQueue::running() const {
  return static_cast<size_t>(
      std::count_if(scripts_.begin(), scripts_.end(), [](const Script& s) { return !waits(s); }));
}

size_t ScriptQueue::running(Kind kind) const {
  return static_cast<size_t>(
      std::ranges::count_if(scripts_, [&](const Script& s) { return !waits(s) && s.kind == kind; }));
}

std::list<ScriptQueue::Script>::iterator ScriptQueue::find(uint64_t id) {
  return std::find_if(scripts_.begin(), scripts_.end(), [&](const Script& s) { return s.id == id; });
}

}  // namespace holdfast::sentinel
