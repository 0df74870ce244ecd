// XNACK: gives pending entries back, for any consumer to take (XREADGROUP CLAIM, XAUTOCLAIM).
#include "node/commands/streams/stream_arguments.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

enum class Release : uint8_t {
  silent,  // as if the last delivery had not been
  fail,    // the delivery counts
  fatal,   // the entry counts as delivered as often as can be
};

struct ReleaseRequest {
  Release how = Release::fail;
  std::vector<StreamId> ids;
  std::optional<int64_t> deliveries;
  bool force = false;  // entries that are not pending as well
};

std::optional<Release> read_mode(Call& call) {
  if (iequals(call.args[3], "SILENT")) return Release::silent;
  if (iequals(call.args[3], "FAIL")) return Release::fail;
  if (iequals(call.args[3], "FATAL")) return Release::fatal;
  call.reply.error("ERR mode must be SILENT, FAIL, or FATAL");
  return std::nullopt;
}

// Returns nothing after replying an error.
std::optional<ReleaseRequest> read_release(Call& call) {
  const auto refuse = [&](std::string_view error) {
    call.reply.error(error);
    return std::nullopt;
  };
  const auto mode = read_mode(call);
  if (!mode) return std::nullopt;
  ReleaseRequest request{.how = *mode};
  std::span<const std::string_view> ids;  // if IDS is repeated, the last one counts
  for (size_t i = 4; i < call.argc(); ++i) {
    const size_t left = call.argc() - i - 1;
    if (iequals(call.args[i], "IDS") && left > 0) {
      const auto count = read_integer_in(call, call.args[++i], 1, INT32_MAX, "ERR numids must be a positive integer");
      if (!count) return std::nullopt;
      if (static_cast<size_t>(*count) > left - 1) return refuse("ERR number of IDs doesn't match numids");
      ids = call.args.subspan(i + 1, static_cast<size_t>(*count));
      i += ids.size();
    } else if (iequals(call.args[i], "RETRYCOUNT") && left > 0) {
      request.deliveries = read_integer(call, call.args[++i]);
      if (!request.deliveries) return std::nullopt;
      if (*request.deliveries < 0) return refuse("ERR Invalid RETRYCOUNT value, must be >= 0");
    } else if (iequals(call.args[i], "FORCE")) {
      request.force = true;
    } else {
      return refuse(fmt::format("ERR Unrecognized XNACK option '{}'", call.args[i]));
    }
  }
  if (ids.empty()) return refuse("ERR syntax error, expected IDS keyword");
  for (const std::string_view text : ids) {
    const auto id = read_stream_id(call, text);
    if (!id) return std::nullopt;
    request.ids.push_back(*id);
  }
  return request;
}

uint64_t deliveries_after(const ReleaseRequest& request, uint64_t before) {
  if (request.deliveries) return static_cast<uint64_t>(*request.deliveries);
  if (request.how == Release::fatal) return PendingEntry::kMaxDeliveries;
  return request.how == Release::silent && before > 0 ? before - 1 : before;
}

// Returns whether the entry was released.
bool release(Call& call, const StreamObject& stream, StreamGroup& group, StreamId id, const ReleaseRequest& request) {
  const auto at = group.pending().find(id);
  if (!at && !(request.force && stream.contains(id))) return false;
  release_entry(call, stream, group, id, deliveries_after(request, at ? at->deliveries : 0));
  return true;
}

void xnack(Call& call) {
  const GroupPlace found = find_group(call, call.args[1], call.args[2]);
  if (found.wrong) return;
  if (found.group == nullptr) return reply_no_group(call, call.args[1], call.args[2]);
  const auto request = read_release(call);
  if (!request) return;
  call.no_propagation();
  size_t released = 0;
  edit_groups(call, found.place, [&](StreamObject& stream) {
    const auto group = stream.edit_group(call.args[2]);
    for (const StreamId id : request->ids) released += release(call, stream, *group, id, *request) ? 1 : 0;
    return released;
  });
  call.reply.integer(static_cast<int64_t>(released));
}

using namespace command;  // flags

constexpr CommandRow kStreamReleaseRows[] = {
    {{.name = "xnack",
      .arity = -7,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kStream,
      .group = "stream",
      .since = "8.8.0"},
     xnack},
};

constexpr std::string_view kStreamReleaseReference = R"(
xnack key group mode=(SILENT | FAIL | FATAL) ids=(IDS numids id...) [RETRYCOUNT count] [FORCE]
  Releases pending entries so that other consumers can claim them
  O(N), N the IDs given
)";

}  // namespace

void add_stream_release_commands(CommandTable& table) { table.add(kStreamReleaseRows, kStreamReleaseReference); }

}  // namespace holdfast::node
