// XDELEX and XACKDEL: delete entries, and say for each what became of it.
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/streams/stream_references.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

enum Outcome : int8_t { kMissing = -1, kDeleted = 1, kReferenced = 2 };

struct DeletionRequest {
  References references = References::keep;
  std::span<const std::string_view> ids;
};

// Reads [KEEPREF | DELREF | ACKED] IDS numids id..., from argument `first` on. Returns nothing after replying an error.
std::optional<DeletionRequest> read_deletion(Call& call, size_t first) {
  const auto refuse = [&](std::string_view error) {
    call.reply.error(error);
    return std::nullopt;
  };
  DeletionRequest request;
  bool references_given = false;
  for (size_t i = first; i < call.argc(); ++i) {
    const size_t left = call.argc() - i - 1;
    if (const auto references = references_named(call.args[i]); references && !references_given) {
      request.references = *references;
      references_given = true;
    } else if (iequals(call.args[i], "IDS") && left > 0) {  // if it is repeated, the last one counts
      const auto count =
          read_integer_in(call, call.args[i + 1], 1, INT64_MAX, "ERR Number of IDs must be a positive integer");
      if (!count) return std::nullopt;
      const auto ids = static_cast<size_t>(*count);
      if (ids > left - 1) return refuse("ERR The `numids` parameter must match the number of arguments");
      request.ids = call.args.subspan(i + 2, ids);
      i += ids + 1;
    } else {
      return refuse(kSyntaxError);
    }
  }
  if (request.ids.empty()) return refuse(kSyntaxError);
  return request;
}

std::optional<std::vector<StreamId>> parse_ids(Call& call, std::span<const std::string_view> texts) {
  std::vector<StreamId> ids;
  for (const std::string_view text : texts) {
    const auto id = read_stream_id(call, text);
    if (!id) return std::nullopt;
    ids.push_back(*id);
  }
  return ids;
}

void reply_outcomes(Call& call, const std::vector<int8_t>& outcomes) {
  call.reply.array(outcomes.size());
  for (const int8_t outcome : outcomes) call.reply.integer(outcome);
}

struct Removed {
  std::vector<StreamId> entries;
  size_t references = 0;
};

// Deletes an entry as `references` says, and adds what it has removed to `removed`.
int8_t remove(Call& call, StreamObject& stream, StreamId id, References references, Removed& removed) {
  if (references == References::acked && is_referenced(stream, id)) return stream.contains(id) ? kReferenced : kMissing;
  if (references == References::remove) removed.references += remove_references(call, call.args[1], stream, id);
  if (!stream.erase(id)) return kMissing;
  removed.entries.push_back(id);
  return kDeleted;
}

void finish_deletion(Call& call, const Removed& removed, const std::vector<int8_t>& outcomes) {
  propagate_ids(call, {"XDEL", call.args[1]}, removed.entries);
  reply_outcomes(call, outcomes);
  if (!removed.entries.empty()) call.notify(kNotifyStream, "xdel", call.args[1]);
}

void xdelex(Call& call) {
  const auto found = find_object<StreamObject>(call, call.args[1]);
  if (found.wrong) return;
  const auto request = read_deletion(call, 2);
  if (!request) return;
  if (found.object == nullptr) return reply_outcomes(call, std::vector<int8_t>(request->ids.size(), kMissing));
  const auto ids = parse_ids(call, request->ids);
  if (!ids) return;
  call.no_propagation();
  std::vector<int8_t> outcomes;
  Removed removed;
  edit_object<StreamObject>(call, call.args[1], IfAbsent::leave, [&](StreamObject& stream) {
    for (const StreamId id : *ids) outcomes.push_back(remove(call, stream, id, request->references, removed));
    return removed.entries.size() + removed.references;
  });
  finish_deletion(call, removed, outcomes);
}

void xackdel(Call& call) {
  const GroupPlace found = find_group(call, call.args[1], call.args[2]);
  if (found.wrong) return;
  const auto request = read_deletion(call, 3);
  if (!request) return;
  if (found.group == nullptr) return reply_outcomes(call, std::vector<int8_t>(request->ids.size(), kMissing));
  const auto ids = parse_ids(call, request->ids);
  if (!ids) return;
  call.no_propagation();
  std::vector<int8_t> outcomes;
  std::vector<StreamId> acknowledged;
  Removed removed;
  edit_object<StreamObject>(call, call.args[1], IfAbsent::leave, [&](StreamObject& stream) {
    for (const StreamId id : *ids) {
      if (!stream.edit_group(call.args[2])->acknowledge(id)) {
        outcomes.push_back(kMissing);
        continue;
      }
      acknowledged.push_back(id);
      const int8_t outcome = remove(call, stream, id, request->references, removed);
      outcomes.push_back(outcome == kMissing ? int8_t{kDeleted} : outcome);  // somebody else has deleted it
    }
    return removed.entries.size() + acknowledged.size();
  });
  propagate_ids(call, {"XACK", call.args[1], call.args[2]}, acknowledged);
  finish_deletion(call, removed, outcomes);
}

using namespace command;  // flags

constexpr CommandRow kStreamDeletionRows[] = {
    {{.name = "xackdel",
      .arity = -6,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate | kKeyDelete},
      .categories = kStream,
      .group = "stream",
      .since = "8.2.0"},
     xackdel},
    {{.name = "xdelex",
      .arity = -5,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kStream,
      .group = "stream",
      .since = "8.2.0"},
     xdelex},
};

constexpr std::string_view kStreamDeletionReference = R"(
xackdel key group [references=(KEEPREF | DELREF | ACKED)] ids=(IDS numids id...)
  Acknowledges and deletes stream entries, with a choice of how to treat other groups' references
  O(N*G), N the IDs given, G the groups
xdelex key [references=(KEEPREF | DELREF | ACKED)] ids=(IDS numids id...)
  Deletes stream entries, with a choice of how to treat consumer groups' references
  O(N*G), N the IDs given, G the groups
)";

}  // namespace

void add_stream_deletion_commands(CommandTable& table) { table.add(kStreamDeletionRows, kStreamDeletionReference); }

}  // namespace holdfast::node
