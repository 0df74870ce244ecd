#include "node/engine/unit_memory.h"

#include <algorithm>
#include <span>

#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

using resp::MemoryRoom;

constexpr size_t kFraming = 12;  // of a word

struct WriteCost {
  size_t propagated = 0;  // for each copy
  size_t stored = 0;
};

// `shared_from`: the dataset and the sinks share a word of this length instead of copying it.
WriteCost cost_of_write(const command::CommandSpec& spec, std::span<const std::string_view> words, size_t shared_from) {
  constexpr size_t kElementOverhead = 32;
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() < shared_from ? word.size() : 0;
  return {.propagated = bytes + words.size() * kFraming,
          .stored = spec.has(command::kDenyOom) ? bytes + (words.size() - 1) * kElementOverhead : 0};
}

// A replica, which cannot refuse, also holds a whole transaction as input. It must fit a container of the same size.
size_t copies_of_writes(Node& node) {
  const Effects& effects = node.effects();
  return (effects.wanted_by(Effects::SinkKind::stream) ? 2U : 0U) + (node.persistence().aof_enabled() ? 1U : 0U);
}

// Returns what a replica's queue takes for a command besides its words. The queue is resident twice while it grows.
size_t queue_overhead(Node& node) {
  constexpr size_t kSlack = 96;  // for its allocations, and for a longer form such as PEXPIREAT
  return node.effects().wanted_by(Effects::SinkKind::stream) ? 2 * sizeof(OwnedCommand) + kSlack : 0;
}

}  // namespace

size_t propagation_bytes(Node& node, size_t words, size_t bytes) {
  return copies_of_writes(node) * (bytes + words * kFraming) + queue_overhead(node);
}

UnitMemory::UnitMemory(Node& node)
    : node_(node),
      guard_(node.evictor().guard()),
      used_at_start_(guard_ == nullptr ? 0 : node.process().used_memory()),
      used_at_check_(used_at_start_) {
  if (guard_ != nullptr) guard_->unit = this;
}

UnitMemory::~UnitMemory() {
  if (guard_ != nullptr) guard_->unit = nullptr;
}

bool UnitMemory::is_limited() const { return limited_ && node_.keys().undo_log().can_undo(); }

bool UnitMemory::admits_queue(Node& node, const Transaction& transaction, size_t bytes_before) {
  MemoryGuard* const guard = node.evictor().guard();
  if (guard == nullptr || transaction.queued_bytes() / MemoryRoom::kStep == bytes_before / MemoryRoom::kStep)
    return true;
  const size_t moved = transaction.size() * sizeof(OwnedCommand);  // when the queue grows
  return guard->has_room(moved + MemoryRoom::kStep, MemoryRoom::Use::long_argument, false);
}

// A replica queues all writes before it runs the first, so it does not get the memory that they free here. A client's
// transaction needs no such check, because this node has queued it too.
bool UnitMemory::fits_replica(size_t bytes) {
  const size_t overhead = queue_overhead(node_);
  if (overhead == 0) return true;
  queued_ += overhead + 2 * bytes;
  if (queued_ < checked_ + MemoryRoom::kStep) return true;
  checked_ = queued_;
  const uint64_t resident = guard_->resident_bytes(), own = written_ + node_.keys().undo_log().memory_bytes();
  resident_ = std::max(resident_, resident - std::min(resident, own));
  return guard_->budget().fits_request(resident_ + queued_ + MemoryRoom::kStep, true);
}

bool UnitMemory::admits(const Request& request) {
  const command::CommandSpec& spec = request.spec();
  const bool writes = spec.has(command::kWrite | command::kMayReplicate);
  if (guard_ == nullptr || !writes || spec.has(command::kRunsScript | command::kRunsFunction)) return true;
  const bool in_script = request.from == Request::From::script;
  const WriteCost cost = cost_of_write(spec, request.args, in_script ? SIZE_MAX : memory::MutableText::kMappedFrom);
  if (in_script && !fits_replica(cost.propagated)) return false;
  written_ += cost.propagated;
  largest_ = std::max(largest_, cost.propagated);
  const size_t needed = cost.stored + (node_.effects().wanted() ? cost.propagated : 0);
  unchecked_ += needed;
  // The arguments do not show what a command such as SETRANGE takes, nor what the undo log does.
  const uint64_t used = node_.process().used_memory();
  if (unchecked_ <= MemoryRoom::kStep && used + needed <= used_at_check_ + MemoryRoom::kStep) return true;
  unchecked_ = 0;
  used_at_check_ = used;
  // The pending effects turn into the first copy. Only the largest one is in memory beside all of its copies.
  const size_t copies = copies_of_writes(node_);
  reserved_ = copies == 0 ? 0 : (copies - 1) * written_ + largest_;
  const bool is_small = used + needed + reserved_ <= used_at_start_ + MemoryRoom::kUnasked;
  if (is_small) return guard_->has_room(needed + MemoryRoom::kStep, MemoryRoom::Use::small, false);
  return guard_->has_room(needed + 2 * MemoryRoom::kStep, MemoryRoom::Use::work, false);
}

bool UnitMemory::has_room_for_undo(size_t bytes) {
  return guard_ == nullptr || guard_->has_room(bytes, MemoryRoom::Use::small, false);
}

}  // namespace holdfast::node
