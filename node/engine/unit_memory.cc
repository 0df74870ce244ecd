#include "node/engine/unit_memory.h"

#include <algorithm>
#include <vector>

#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/persistence_control.h"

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

UnitMemory* running_unit(Node& node, bool limited) { return limited ? node.evictor().guard()->unit : nullptr; }

}  // namespace

size_t propagation_bytes(Node& node, size_t words, size_t bytes) {
  return copies_of_writes(node) * (bytes + words * kFraming) + queue_overhead(node);
}

UnitMemory::UnitMemory(Node& node, Origin origin, bool may_write)
    : node_(node),
      limited_(origin == Origin::client && node.evictor().guard() != nullptr),
      whole_(running_unit(node, limited_) == nullptr ? *this : *running_unit(node, limited_)),
      may_write_(may_write) {
  if (limited_) node.evictor().guard()->unit = &whole_;
}

UnitMemory::~UnitMemory() {
  if (limited_ && &whole_ == this) node_.evictor().guard()->unit = nullptr;
}

bool UnitMemory::admits_queue(Node& node, const Transaction& transaction, size_t bytes_before) {
  MemoryGuard* const guard = node.evictor().guard();
  if (guard == nullptr || transaction.queued_bytes() / MemoryRoom::kStep == bytes_before / MemoryRoom::kStep)
    return true;
  const size_t moved = transaction.size() * sizeof(OwnedCommand);  // when the queue grows
  return guard->has_room(moved + MemoryRoom::kStep, MemoryRoom::Use::long_argument, false);
}

// The pending effects turn into the first copy. Only the largest one is in memory beside all of its copies.
bool UnitMemory::reserve(size_t written, size_t largest, size_t needed_now) {
  const size_t copies = copies_of_writes(node_), before = whole_.reserved_;
  whole_.reserved_ = copies == 0 ? 0 : (copies - 1) * written + largest;
  // The removal has allowed for a replica's input, which takes no memory here. Refusing for it now would lose the data.
  if (node_.effects().wanted_by(Effects::SinkKind::stream)) whole_.reserved_ -= std::min(written, 2 * moved_);
  if (node_.evictor().guard()->has_room(needed_now + MemoryRoom::kStep, MemoryRoom::Use::work, false)) return true;
  whole_.reserved_ = before;
  return false;
}

bool UnitMemory::admits_transaction(std::span<const OwnedCommand> commands) {
  constexpr size_t kMostWordsOfSet = 6;
  if (!limited_ || !may_write_) return true;
  std::vector<std::string_view> words;
  for (const OwnedCommand& queued : commands) {
    queued.views(words);
    const CommandTable::Entry* command = node_.look_up(words);
    if (command == nullptr || !command->spec->has(command::kWrite | command::kMayReplicate)) continue;
    const WriteCost cost = cost_of_write(*command->spec, words, memory::MutableText::kMappedFrom);
    written_ += cost.propagated;
    largest_ = std::max(largest_, cost.propagated);
    // A single string is about as large as its queued command, and takes over the memory that the previous one has freed.
    if (command->spec->group != "string" || words.size() > kMostWordsOfSet) stored_ += cost.stored;
  }
  if (node_.effects().wanted()) stored_ += written_;
  return reserve(written_, largest_, stored_);
}

// A replica queues all writes before it runs the first, so it does not get the memory that they free here. A client's
// transaction needs no such check, because this node has queued it too.
bool UnitMemory::fits_replica(const Request& write, size_t bytes) {
  const size_t overhead = queue_overhead(node_);
  if (overhead == 0) return true;
  queued_ += overhead + 2 * bytes;
  const bool stores = write.spec().has(command::kDenyOom);
  has_removed_ |= !stores;
  // Refusing a store after a removal could lose the data that the script is moving.
  if (queued_ < checked_ + MemoryRoom::kStep || (stores && has_removed_)) return true;
  MemoryGuard& guard = *node_.evictor().guard();
  checked_ = queued_;
  const uint64_t resident = guard.resident_bytes();
  resident_ = std::max(resident_, resident - std::min<uint64_t>(resident, written_));
  return guard.budget().fits_request(resident_ + queued_ + MemoryRoom::kStep, true);
}

bool UnitMemory::admits_write(const Request& write) {
  if (!limited_) return true;
  const WriteCost cost = cost_of_write(write.spec(), write.args, SIZE_MAX);
  if (!whole_.fits_replica(write, cost.propagated)) return false;
  const size_t written = whole_.written_ + cost.propagated, largest = std::max(whole_.largest_, cost.propagated);
  const size_t needed = cost.stored + cost.propagated;
  if (needed <= whole_.unasked_) {
    whole_.unasked_ -= needed;
  } else if (reserve(written, largest, needed + MemoryRoom::kStep)) {
    whole_.unasked_ = MemoryRoom::kStep;
  } else {
    return false;
  }
  whole_.written_ = written;
  whole_.largest_ = largest;
  return true;
}

bool UnitMemory::admits_removal(const Request& write, size_t read_bytes) {
  if (!limited_ || write.spec().has(command::kDenyOom)) return true;
  const size_t read = std::min<size_t>(read_bytes, node_.script_memory());
  size_t held = read;
  if (write.spec().name == "del" || write.spec().name == "unlink") {
    for (const std::string_view key : write.args.subspan(1)) {
      if (const Entry* entry = node_.keys().find_raw(write.session.db, key))
        held -= std::min(held, entry->memory_bytes());
    }
  }
  // The extra quarter is for the names and keys of the commands that write the data back.
  const size_t needed = held + copies_of_writes(node_) * (read + read / 4);
  if (needed > MemoryRoom::kStep &&
      !node_.evictor().guard()->has_room(needed + 2 * MemoryRoom::kStep, MemoryRoom::Use::work, false)) {
    return false;
  }
  moved_ = read;
  return true;
}

std::optional<std::string> UnitMemory::refusal_to_change(const Request& request) const {
  if (!request.spec().has(command::kWrite)) return std::nullopt;
  return fmt::format(
      "OOM this command was skipped, because an earlier one would have come too close to {}. This "
      "command changed nothing.",
      node_.evictor().hard_limit_text());
}

}  // namespace holdfast::node
