#include "node/engine/rehearsal.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {
namespace {

using resp::MemoryRoom;

enum class DataUse : uint8_t { none, read, pop, remove, rename, copy, unite };

DataUse data_use(const Request& request) {
  using enum DataUse;
  const command::CommandSpec& spec = request.spec();
  // PFCOUNT and scripts have side effects.
  if (spec.has(command::kMayReplicate | command::kRunsScript | command::kRunsFunction)) return none;
  if (spec.has(command::kReadonly)) return read;
  const std::string_view name = spec.name;
  if (name == "del" || name == "unlink") return remove;
  if (!spec.has(command::kWrite) || request.args.size() < 3) return none;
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
  // The present name of some data, or nothing once the transaction has removed it.
  using Source = std::optional<std::string_view>;

  // A reply can be several times as large as a compact value. A stream stores its field names only once in each block.
  static constexpr size_t kReplyPerStoredByte = 5, kReplyPerStreamByte = 64;
  static constexpr size_t kElementFraming = 8;

  void add(const OwnedCommand& queued) {
    queued.views(words_);
    CommandTable::Entry* command = exec_.node.look_up(words_);
    if (command == nullptr) return;
    if (command->spec->name == "select") return select(parse_int64(words_[1]).value_or(-1));
    Request request(exec_.session, words_, *command, exec_.origin, Request::From::queue);
    const DataUse use = data_use(request);
    if (use == DataUse::read) return read(request);
    if (use == DataUse::pop) return pop(parse_int64(words_[2]).value_or(0));
    if (use == DataUse::rename) return rename(command->spec->name == "rename");
    if (use == DataUse::copy) return store(words_[2], origin_of(words_[1]));
    // A union is at least as large as its largest source.
    if (use == DataUse::unite) return store(words_[1], largest_source(request));
    if (use != DataUse::remove) return;
    for (const std::string_view key : request.args.subspan(1)) remove(key);
  }

  // Small keys are not worth remembering, and one command can remove millions of them.
  void remove(std::string_view key) {
    estimated_ -= take_result(key);
    if (bytes_of(origin_of(key)) >= MemoryRoom::kUnaskedInCrowd) origins_[{exec_.db(), key}].reset();
  }

  // Whether RENAMENX will succeed is unknown, so the larger value counts.
  void rename(bool replaces) {
    const Source source = origin_of(words_[1]);
    const size_t result = take_result(words_[1]);
    if (replaces) {
      remove(words_[1]);
      replace_result(words_[2], result);
    }
    if (replaces || bytes_of(source) > bytes_of(origin_of(words_[2]))) origins_[{exec_.db(), words_[2]}] = source;
  }

  void store(std::string_view target, Source source) {
    origins_[{exec_.db(), target}] = source;
    estimated_ += bytes_of(source);
    peak_ = std::max(peak_, estimated_);  // The old value is freed only after the new one has been built.
    replace_result(target, bytes_of(source));
  }

  // Forgets the result that the transaction has stored in this key, and returns its size.
  size_t take_result(std::string_view key) {
    const auto taken = results_.extract({exec_.db(), key});
    return taken ? taken.mapped() : 0;
  }

  void replace_result(std::string_view key, size_t bytes) {
    estimated_ -= take_result(key);
    if (bytes > 0) results_[{exec_.db(), key}] = bytes;
  }

  void select(int64_t db) {
    if (db >= 0 && db < exec_.keys.database_count()) exec_.session.db = static_cast<int>(db);
  }

  void pop(int64_t count) {
    const Entry* entry = find(origin_of(words_[1]));
    if (entry == nullptr || entry->type() == ValueType::string || entry->is_packed() || count <= 0) return;
    const size_t size = std::max<size_t>(entry->object()->size(), 1);
    estimated_ += (entry->memory_bytes() / size + kElementFraming) * std::min(size, static_cast<size_t>(count));
  }

  void read(Request& request) {
    const command::KeyPositions keys = request.key_positions();
    // KEYS and SCAN return less than the keys take.
    size_t bound = keys.empty() && !request.spec().has(command::kFast) ? exec_.node.process().used_memory() : 0;
    for (const int at : keys) {
      std::string_view& key = words_[static_cast<size_t>(at)];
      const Source source = origin_of(key);
      key = source.value_or(key);
      if (const Entry* entry = find(source))
        bound +=
            entry->memory_bytes() * (entry->type() == ValueType::stream ? kReplyPerStreamByte : kReplyPerStoredByte);
    }
    bound_ += bound;
    if (bound == 0 || !runs_reads_) return;
    request.context.no_touch = true;
    const KeyScope scope(request.context);
    Call call(exec_.node, exec_.server, exec_.keys, request);
    call.in_exec = true;
    exec_.keys.read_unobserved([&] { request.command.handler(call); });
    if (!exec_.reply.refused()) exec_.reply.end_reply(true);
  }

  // The real run measures again, so it needs some slack.
  bool rest_fits(size_t replied) {
    const size_t written = std::max(peak_, estimated_), total = (runs_reads_ ? replied : bound_) + written;
    if (total <= MemoryRoom::kUnaskedInCrowd) return true;
    if (!runs_reads_) return guard_.has_ample_room(total + 2 * MemoryRoom::kStep);
    const auto use = total <= MemoryRoom::kUnasked ? MemoryRoom::Use::small : MemoryRoom::Use::work;
    return guard_.has_room(written + std::min(2 * total, 3 * MemoryRoom::kStep), use, false);
  }

  Source largest_source(const Request& request) const {
    Source largest;
    for (const int at : request.key_positions()) {
      const Source source = origin_of(words_[static_cast<size_t>(at)]);
      if (at != 1 && bytes_of(source) > bytes_of(largest)) largest = source;
    }
    return largest;
  }

  // Returns the key that now has the data which `key` will have at this point of the transaction.
  Source origin_of(std::string_view key) const {
    const auto found = origins_.find({exec_.db(), key});
    return found == origins_.end() ? key : found->second;
  }

  const Entry* find(Source source) const {
    const Entry* entry = source ? exec_.keys.find_raw(exec_.db(), *source) : nullptr;
    return entry == nullptr || exec_.keys.is_expired(*entry) ? nullptr : entry;
  }

  size_t bytes_of(Source source) const {
    const Entry* entry = find(source);
    return entry == nullptr ? 0 : entry->memory_bytes();
  }

  Call& exec_;
  MemoryGuard& guard_;
  const bool runs_reads_;
  size_t estimated_;  // for the writes
  size_t peak_ = 0;   // of that estimate, which falls when a result is removed
  size_t bound_ = 0;  // of the reads' replies
  std::vector<std::string_view> words_;
  std::map<std::pair<int, std::string_view>, Source> origins_;  // by database and key
  std::map<std::pair<int, std::string_view>, size_t> results_;  // the sizes of the stored results, likewise
};

}  // namespace

bool may_need_much(const Request& request) {
  using enum DataUse;
  const DataUse use = data_use(request);
  return use == read ? !request.spec().has(command::kFast) : use == pop || use == copy || use == unite;
}

// The first pass goes by the sizes of the keys alone, which settles it unless room is short.
bool rehearse(Call& exec, std::span<const OwnedCommand> commands, size_t stored_bytes) {
  if (exec.origin != Origin::client || exec.node.evictor().guard() == nullptr) return true;
  return Rehearsal(exec, stored_bytes, false).run(commands) || Rehearsal(exec, stored_bytes, true).run(commands);
}

}  // namespace holdfast::node
