#include "node/engine/effects.h"

#include <algorithm>
#include <cstring>

#include "common/memory/pages.h"

namespace holdfast::node {

namespace {

using Reach = Effects::Reach;

constexpr Reach common_reach(Reach a, Reach b) {
  return static_cast<Reach>(static_cast<unsigned>(a) & static_cast<unsigned>(b));
}
constexpr Reach joined_reach(Reach a, Reach b) {
  return static_cast<Reach>(static_cast<unsigned>(a) | static_cast<unsigned>(b));
}

constexpr std::string_view kMulti[] = {"MULTI"};
constexpr std::string_view kExec[] = {"EXEC"};

constexpr size_t kPackedBytes = 256 * 1024;  // in one block, and before the first one

// A packed effect is this header, followed by the length and the bytes of each word.
struct PackedHeader {
  int db;
  uint32_t words;
  Reach reach;
  bool expiry;
};

template <class Value>
void pack_value(std::string& packed, const Value& value) {
  packed.append(reinterpret_cast<const char*>(&value), sizeof value);
}

template <class Value>
Value unpack_value(std::string_view& packed) {
  Value value{};
  std::memcpy(&value, packed.data(), sizeof value);
  packed.remove_prefix(sizeof value);
  return value;
}

}  // namespace

void Effects::feed(const Effect& effect, Reach reach) {
  for (const Sink& sink : sinks_) {
    const Reach kind = sink.kind == SinkKind::log ? Reach::log : Reach::replicas;
    if (common_reach(reach, kind) != Reach::none) sink.sink->feed(effect);
  }
}

bool Effects::wanted_by(SinkKind kind) const {
  return std::ranges::any_of(sinks_,
                             [kind](const Sink& known) { return known.kind == kind && known.sink->listening(); });
}

void Effects::keep(const Effect& effect, Reach reach, bool behind) {
  if (reach == Reach::none || !wanted()) return;
  size_t bytes = sizeof(PackedHeader);
  for (const std::string_view word : effect.argv) bytes += sizeof(uint32_t) + word.size();
  if (pending_bytes_ > kPackedBytes && !behind && pack(effect, reach, bytes)) return;
  pending_.push_back({effect.db, reach, OwnedCommand(effect.argv), behind, effect.expiry});
  pending_bytes_ += bytes;
}

// Separate allocations would lie between the new values, and free no page while the sinks copy them.
bool Effects::pack(const Effect& effect, Reach reach, size_t bytes) {
  const Pending& last = pending_.back();
  // The last effect stands for the packed ones when flush_pending() decides on MULTI.
  if (last.behind || last.remark || last.db < 0 || joined_reach(last.reach, reach) != last.reach) return false;
  const auto is_shared = [](std::string_view word) {
    return word.size() >= memory::MutableText::kHeldFrom && memory::hold(word) != nullptr;
  };
  if (std::ranges::any_of(effect.argv, is_shared)) return false;
  if (last.packed.size() >= kPackedBytes)
    pending_.push_back({last.db, last.reach, OwnedCommand(std::span<const std::string_view>())});
  std::string& packed = pending_.back().packed;
  packed.reserve(packed.size() + bytes);
  pack_value(packed, PackedHeader{effect.db, static_cast<uint32_t>(effect.argv.size()), reach, effect.expiry});
  for (const std::string_view word : effect.argv) {
    pack_value(packed, static_cast<uint32_t>(word.size()));
    packed += word;
  }
  return true;
}

void Effects::feed_packed(std::string& packed) {
  for (std::string_view rest = packed; !rest.empty();) {
    const auto header = unpack_value<PackedHeader>(rest);
    scratch_.clear();
    while (scratch_.size() < header.words) {
      const auto length = unpack_value<uint32_t>(rest);
      scratch_.push_back(rest.substr(0, length));
      rest.remove_prefix(length);
    }
    feed({header.db, scratch_, header.expiry}, header.reach);
  }
  if (packed.size() >= kPackedBytes) memory::discard_pages({packed.data(), packed.capacity()});
  std::string().swap(packed);
}

void Effects::push(const Effect& effect, Reach reach) { keep(effect, common_reach(reach, most_reach_), false); }

void Effects::push_remark(const Effect& effect) {
  if (!wanted()) return;
  pending_.push_back({effect.db, Reach::replicas, OwnedCommand(effect.argv), false, effect.expiry, true});
}

void Effects::push_record(const Effect& effect) {
  if (!wanted()) return;
  keep(effect, Reach::all, false);
  has_record_ = true;
}

void Effects::push_last(const Effect& effect, Reach reach) {
  if (!enabled_) return;
  if (pending_.empty() && !held()) {
    reach = common_reach(reach, most_reach_);
    if (enclosing_) [[unlikely]]
      open_envelope(effect.db, reach);
    feed(effect, reach);
  } else {
    push(effect, reach);
  }
}

void Effects::discard_since(const Mark& mark) {
  while (pending_.size() > mark.effects) pending_.pop_back();
  if (!pending_.empty()) pending_.back().packed.resize(std::min(pending_.back().packed.size(), mark.packed_bytes));
  pending_bytes_ = pending_.empty() ? 0 : mark.bytes;
  has_record_ = mark.has_record;
}

void Effects::feed_all(std::span<Pending> effects) {
  for (Pending& effect : effects) {
    effect.command.views(scratch_);
    if (!scratch_.empty()) feed({effect.db, scratch_, effect.expiry}, effect.reach);
    if (!effect.packed.empty()) feed_packed(effect.packed);
  }
}

void Effects::flush_pending(Wrap wrap) {
  // Sinks must not produce effects. The list is moved away all the same, so that no effect would be lost.
  std::vector<Pending> pending = std::move(pending_);
  pending_.clear();
  pending_bytes_ = 0;
  const bool has_record = std::exchange(has_record_, false);
  const auto behind = std::ranges::stable_partition(pending, [](const Pending& effect) { return !effect.behind; });
  const std::span together(pending.begin(), behind.begin());
  const bool enclosed = wrap == Wrap::transaction && enclosing_;
  // A sink that gets none of the effects must not get an empty transaction either.
  Reach reach = Reach::none;
  for (const Pending& effect : enclosed ? pending : together) reach = joined_reach(reach, effect.reach);
  // MULTI belongs to the first command's database: SELECT comes before it, as in Redis.
  const auto first = std::ranges::find_if(together, [](const Pending& effect) { return effect.db >= 0; });
  const int db = first == together.end() ? Effect::kNoDb : first->db;
  if (enclosed) open_envelope(db, reach);
  if (enclosed && !envelope_silent_) {
    feed_all(together);
    std::ranges::move(behind, std::back_inserter(behind_envelope_));
    return;
  }
  const auto remarks = static_cast<size_t>(std::ranges::count_if(together, &Pending::remark));
  const bool in_multi = envelope_open() && !envelope_silent_;
  const bool single = together.size() - remarks < 2 &&
                      std::ranges::all_of(together, [](const Pending& effect) { return effect.packed.empty(); });
  if ((wrap == Wrap::none && !has_record) || single) {
    reach = remarks > 0 && !in_multi ? Reach::replicas : Reach::none;
  } else if (has_record && in_multi) {
    // Transactions cannot nest, and keys may be evicted between two requests of an envelope.
    reach = envelope_is_logged() ? Reach::none : Reach::log;
  }
  feed({db, kMulti}, reach);
  feed_all(together);
  feed({Effect::kNoDb, kExec}, reach);
  feed_all(std::span(behind.begin(), behind.end()));
  // Every write passes through this list at a site, and on a replica whose primary serves a proxy. There, one
  // transaction can contain all writes of the primary's turn.
  constexpr size_t kMaxReusedEffects = 1024;
  if (!pending_.empty() || pending.capacity() > kMaxReusedEffects) return;
  pending.clear();
  pending_.swap(pending);
}

// The replicas always get the envelope, because they need the receipts.
void Effects::open_envelope(int db, Reach reach) {
  if (reach == Reach::none) return;
  const bool changes = common_reach(reach, Reach::log) != Reach::none;
  const Reach wanted = changes ? Reach::all : Reach::replicas;
  if (envelope_ != Reach::all && envelope_ != wanted) {
    if (!envelope_silent_) feed({db, kMulti}, envelope_ == Reach::none ? wanted : Reach::log);
    envelope_ = wanted;
  }
  ++enclosed_.effects;
  if (changes) ++enclosed_.changes;
}

void Effects::close_envelope() {
  add_to_envelope({Effect::kNoDb, kExec});
  envelope_ = Reach::none;
  if (behind_envelope_.empty()) return;
  std::vector<Pending> behind = std::exchange(behind_envelope_, {});
  feed_all(behind);
}

}  // namespace holdfast::node
