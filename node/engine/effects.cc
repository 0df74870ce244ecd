#include "node/engine/effects.h"

#include <algorithm>

namespace holdfast::node {

namespace {

using Reach = Effects::Reach;

constexpr Reach common_reach(Reach a, Reach b) {
  return static_cast<Reach>(static_cast<unsigned>(a) & static_cast<unsigned>(b));
}
constexpr Reach joined_reach(Reach a, Reach b) {
  return static_cast<Reach>(static_cast<unsigned>(a) | static_cast<unsigned>(b));
}

}  // namespace

void Effects::feed(const Effect& effect, Reach reach) {
  for (const Sink& sink : sinks_) {
    const Reach kind = sink.kind == SinkKind::log ? Reach::log : Reach::replicas;
    if (common_reach(reach, kind) != Reach::none) sink.sink->feed(effect);
  }
}

void Effects::keep(const Effect& effect, Reach reach, bool behind) {
  if (reach != Reach::none && wanted()) pending_.push_back({effect.db, reach, OwnedCommand(effect.argv), behind});
}

void Effects::push(const Effect& effect, Reach reach) { keep(effect, common_reach(reach, most_reach_), false); }

void Effects::push_last(const Effect& effect, Reach reach) {
  if (!enabled_) return;
  if (pending_.empty() && !held()) {
    feed(effect, common_reach(reach, most_reach_));
  } else {
    push(effect, reach);
  }
}

void Effects::flush_pending(Wrap wrap) {
  static constexpr std::string_view kMulti[] = {"MULTI"};
  static constexpr std::string_view kExec[] = {"EXEC"};
  // Sinks must not produce effects. The list is moved away all the same, so that no effect would be lost.
  std::vector<Pending> pending = std::move(pending_);
  pending_.clear();
  const auto behind = std::ranges::stable_partition(pending, [](const Pending& effect) { return !effect.behind; });
  const std::span together(pending.begin(), behind.begin());
  const bool wrapped = wrap == Wrap::transaction && together.size() > 1;
  // A sink that gets none of the effects must not get an empty transaction either.
  Reach reach = Reach::none;
  for (const Pending& effect : together) reach = joined_reach(reach, effect.reach);
  // MULTI belongs to the first command's database: SELECT comes before it, as in Redis.
  const auto first = std::ranges::find_if(together, [](const Pending& effect) { return effect.db >= 0; });
  if (wrapped) feed({first == together.end() ? Effect::kNoDb : first->db, kMulti}, reach);
  const auto feed_all = [&](std::span<const Pending> effects) {
    for (const Pending& effect : effects) {
      effect.command.views(scratch_);
      feed({effect.db, scratch_}, effect.reach);
    }
  };
  feed_all(together);
  if (wrapped) feed({Effect::kNoDb, kExec}, reach);
  feed_all(std::span(behind.begin(), behind.end()));
}

}  // namespace holdfast::node
