#include "node/engine/redirections.h"

#include <utility>
#include <vector>

#include "node/engine/client_state.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

using cluster::Route;

// Calls visit(key) for each key of a request; for EXEC, for those of the commands that it will execute.
template <class Visit>
void for_each_key(const Node& node, const Request& request, Visit&& visit) {
  if (!request.spec().has(command::kRunsTransaction)) {
    for (const int at : request.key_positions()) visit(request.args[static_cast<size_t>(at)]);
    return;
  }
  const ClientState* client = ClientState::if_any(request.session);
  if (client == nullptr) return;
  std::vector<std::string_view> words;
  for (const OwnedCommand& queued : client->transaction.queued()) {
    queued.views(words);
    const CommandTable::Entry* command = node.look_up(words);
    if (command == nullptr) continue;
    for (const int at : command::key_positions(*command->spec, words)) visit(words[static_cast<size_t>(at)]);
  }
}

}  // namespace

Redirections::Redirections(Node& node, ClusterControl& control) : node_(node), control_(control), keys_(node.keys()) {}

bool Redirections::asks(const server::Session& session) { return ClientState::if_any(session)->asking != 0; }

void Redirections::look_again() {
  table_ = &control_.table();
  seen_version_ = table_->version();
  // Of our own slots only those on their way are a question.
  served_ = table_->ok() ? table_->myself().slots : cluster::SlotSet();
  for (const auto& [slot, to] : table_->migrating()) {
    if (!cluster::always_served(*table_, slot)) served_.remove(slot);
  }
}

bool Redirections::changed() {
  const uint64_t version = control_.table().version();
  return std::exchange(told_version_, version) != version;
}

// Returns whether a key is missing here, or expired.
bool Redirections::lacks(std::string_view key) const {
  const Entry* entry = keys_.find_raw(0, key);
  if (entry == nullptr) return true;
  const auto expires_at = entry->expires_at();
  return expires_at && node_.clock().wall_at(node_.server().now()) > *expires_at;
}

struct Redirections::Found {
  Route route;
  std::optional<uint16_t> slot;  // of the first key; nothing: there is none
};

Redirections::Found Redirections::find(const Request& request, uint64_t flags, Purpose purpose) const {
  const cluster::Table& table = control_.table();
  cluster::SlotRequest slots;
  std::string_view first;
  size_t keys = 0;  // the first one counts once
  for_each_key(node_, request, [&](std::string_view key) {
    if (keys > 0 && key == first) return;
    const uint16_t slot = cluster::slot_of(key);
    if (keys++ == 0) slots.slot = slot, first = key;
    slots.crosses |= slot != slots.slot;
  });
  if (keys == 0) return {};
  const ClientState* client = ClientState::if_any(request.session);
  slots.writes = (flags & command::kWrite) != 0;
  slots.channels = (flags & command::kPubsub) != 0;
  slots.migrates = request.spec().name == "migrate";
  slots.asking =
      purpose == Purpose::wait || request.spec().has(command::kAsking) || (client != nullptr && client->asking != 0);
  slots.reads_replicas = client != nullptr && client->reads_replicas;
  Route route = cluster::route(table, slots, node_.config().routing);
  if (route.kind == Route::Kind::by_keys) {
    size_t seen = 0, missing = 0;
    if (purpose == Purpose::run) {
      for_each_key(node_, request, [&](std::string_view key) {
        if (seen++ == 0 || key != first) missing += lacks(key) ? 1 : 0;
      });
    }
    route = cluster::route_by_keys(table, slots, keys, missing);
  }
  return {route, slots.slot};
}

std::optional<std::string> Redirections::error(const Found& found, const server::Session& session) const {
  if (found.route.kind == Route::Kind::here) return std::nullopt;
  return cluster::error_text(found.route, *found.slot, node_.config().preferred_endpoint, viewer_of(node_, session));
}

cluster::Viewer viewer_of(const Node& node, const server::Session& session) {
  return {.tls = session.encrypted(),
          .ipv6 = session.remote_address().starts_with('['),
          .tls_bus = node.config().cluster_uses_tls};
}

std::optional<std::string> Redirections::refusal(const Request& request) const {
  return error(find(request, request.flags, Purpose::run), request.session);
}

std::optional<std::string> Redirections::refusal_to_wait(const Request& request) const {
  return error(find(request, request.flags, Purpose::wait), request.session);
}

std::optional<std::string> Redirections::refusal_in_script(ScriptRights& rights, const Request& request) const {
  // A script that has written no longer has kWrite in request.flags, but its writes must still be routed as writes.
  const Found found = find(request, request.spec().flags, Purpose::run);
  switch (found.route.kind) {
    case Route::Kind::here:
      break;
    case Route::Kind::down:
      return "ERR Script attempted to execute a command while the cluster is down";
    case Route::Kind::down_for_writes:
      return "ERR Script attempted to execute a write command while the cluster is down and readonly";
    default:
      return "ERR Script attempted to access a non local key in a cluster node";
  }
  if (!found.slot || rights.crosses_slots) return std::nullopt;
  if (!rights.slot) rights.slot = found.slot;
  if (rights.slot == found.slot) return std::nullopt;
  return "ERR Script attempted to access keys that do not hash to the same slot";
}

}  // namespace holdfast::node
