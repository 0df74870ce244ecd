#include "node/engine/rehearsal.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

enum class DataUse : uint8_t { none, read, pop, rename, copy, unite };

DataUse data_use(const Request& request) {
  using enum DataUse;
  const command::CommandSpec& spec = request.spec();
  // PFCOUNT and scripts have side effects.
  if (spec.has(command::kMayReplicate | command::kRunsScript | command::kRunsFunction)) return none;
  if (spec.has(command::kReadonly)) return read;
  if (!spec.has(command::kWrite) || request.args.size() < 3) return none;
  const std::string_view name = spec.name;
  if (name == "lpop" || name == "rpop" || name == "spop" || name == "zpopmin" || name == "zpopmax") return pop;
  if (name == "rename" || name == "renamenx") return rename;
  if (name == "sunionstore" || name == "zunionstore") return unite;
  return name == "copy" ? copy : none;
}

class Rehearsal {
 public:
  Rehearsal(Call& exec, size_t stored_bytes, bool runs_reads)
      : exec_(exec), guard_(*exec.node.evictor().guard()), runs_reads_(runs_reads), estimated_(stored_bytes) {}

  bool run(std::span<const OwnedCommand> commands) {
    const size_t begin = exec_.reply.buffer().size();
    const int db = exec_.db();
    for (const OwnedCommand& queued : commands) {
      if (!exec_.reply.refused()) add(queued);
    }
    const bool fits = !exec_.reply.refused() && rest_fits(exec_.reply.buffer().size() - begin);
    exec_.session.db = db;
    exec_.reply.take_back(begin);
    exec_.reply.end_reply(true);
    return fits;
  }

 private:
  // A reply can be several times as large as a compact value.
  static constexpr size_t kReplyPerStoredByte = 4;

  void add(const OwnedCommand& queued) {
    queued.views(words_);
    CommandTable::Entry* command = exec_.node.look_up(words_);
    if (command == nullptr) return;
    if (command->spec->name == "select") return select(parse_int64(words_[1]).value_or(-1));
    Request request(exec_.session, words_, *command, exec_.origin, Request::From::queue);
    const DataUse use = data_use(request);
    if (use == DataUse::read) return read(request);
    if (use == DataUse::pop) return pop(parse_int64(words_[2]).value_or(0));
    if (use == DataUse::none) return;
    // A union is at least as large as its largest source.
    const std::string_view target = words_[use == DataUse::unite ? 1 : 2];
    const std::string_view source = use == DataUse::unite ? largest_source(request) : origin_of(words_[1]);
    origins_[{exec_.db(), target}] = source;
    if (use != DataUse::rename) estimated_ += bytes_of_key(source);
  }

  void select(int64_t db) {
    if (db >= 0 && db < exec_.keys.database_count()) exec_.session.db = static_cast<int>(db);
  }

  void pop(int64_t count) {
    const Entry* entry = exec_.keys.find_raw(exec_.db(), origin_of(words_[1]));
    if (entry == nullptr || entry->type() == ValueType::string || entry->is_packed() || count <= 0) return;
    const size_t size = std::max<size_t>(entry->object()->size(), 1);
    estimated_ += entry->memory_bytes() / size * std::min(size, static_cast<size_t>(count));
  }

  void read(Request& request) {
    const command::KeyPositions keys = request.key_positions();
    size_t bytes = keys.empty() ? exec_.node.process().used_memory() : 0;
    for (const int at : keys) {
      std::string_view& key = words_[static_cast<size_t>(at)];
      key = origin_of(key);
      bytes += bytes_of_key(key);
    }
    if (bytes < resp::MemoryRoom::kUnaskedInCrowd) return;
    bound_ += bytes * kReplyPerStoredByte;
    if (!runs_reads_) return;
    request.context.no_touch = true;
    const KeyScope scope(request.context);
    Call call(exec_.node, exec_.server, exec_.keys, request);
    call.in_exec = true;
    request.command.handler(call);
    if (!exec_.reply.refused()) exec_.reply.end_reply(true);
  }

  // The real run measures again, so it needs some slack.
  bool rest_fits(size_t replied) {
    using resp::MemoryRoom;
    if (!runs_reads_)
      return bound_ + estimated_ == 0 || guard_.has_ample_room(bound_ + estimated_ + 2 * MemoryRoom::kStep);
    const size_t total = replied + estimated_;
    if (total <= MemoryRoom::kUnaskedInCrowd) return true;
    const auto use = total <= MemoryRoom::kUnasked ? MemoryRoom::Use::small : MemoryRoom::Use::work;
    return guard_.has_room(estimated_ + std::min(2 * total, 3 * MemoryRoom::kStep), use, false);
  }

  std::string_view largest_source(const Request& request) const {
    std::string_view largest = origin_of(words_.back());
    for (const int at : request.key_positions()) {
      const std::string_view key = origin_of(words_[static_cast<size_t>(at)]);
      if (at != 1 && bytes_of_key(key) > bytes_of_key(largest)) largest = key;
    }
    return largest;
  }

  // Returns the key that now has the data which `key` will have at this point of the transaction.
  std::string_view origin_of(std::string_view key) const {
    const auto found = origins_.find({exec_.db(), key});
    return found == origins_.end() ? key : found->second;
  }

  size_t bytes_of_key(std::string_view key) const {
    const Entry* entry = exec_.keys.find_raw(exec_.db(), key);
    return entry == nullptr ? 0 : entry->memory_bytes();
  }

  Call& exec_;
  MemoryGuard& guard_;
  const bool runs_reads_;
  size_t estimated_;  // for the writes
  size_t bound_ = 0;  // of the reads' replies
  std::vector<std::string_view> words_;
  std::map<std::pair<int, std::string_view>, std::string_view> origins_;  // by database and key
};

}  // namespace

bool may_need_much(const Request& request) {
  const DataUse use = data_use(request);
  return use == DataUse::read ? !request.spec().has(command::kFast) : use != DataUse::none && use != DataUse::rename;
}

// The first pass goes by the sizes of the keys alone, which settles it unless room is short.
bool rehearse(Call& exec, std::span<const OwnedCommand> commands, size_t stored_bytes) {
  if (exec.origin != Origin::client || exec.node.evictor().guard() == nullptr) return true;
  return Rehearsal(exec, stored_bytes, false).run(commands) || Rehearsal(exec, stored_bytes, true).run(commands);
}

}  // namespace holdfast::node
