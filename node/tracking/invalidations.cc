#include "node/tracking/invalidations.h"

#include <algorithm>
#include <iterator>
#include <unordered_map>
#include <utility>

#include "common/access/users.h"
#include "common/session/broadcast.h"
#include "common/session/client_tracking.h"

namespace holdfast::node {

namespace {

using server::ClientTracking;

constexpr uint64_t kNobody = Broadcasts::kNobody;

// Writes the message as Redis's documentation of client-side caching has it: a push in RESP3; in RESP2 a message of
// this channel. No keys: everything.
void write_message(resp::Writer& writer, const Broadcasts::Keys& keys) {
  if (writer.protocol() == 3) {
    writer.push(2);
    writer.bulk("invalidate");
  } else {
    writer.array(3);
    writer.bulk("message");
    writer.bulk("__redis__:invalidate");
  }
  if (keys.empty()) return writer.null();
  writer.array(keys.size());
  for (const std::string_view key : keys) writer.bulk(key);
}

// RESP2 has no pushes, so it takes a client that is subscribed.
bool can_hear(const server::Session& client) { return client.protocol() == 3 || client.subscribed(); }

void send_own(server::Session& client, std::string_view word, uint64_t id) {
  const size_t begin = client.reply().buffer().size();
  client.reply().push(2);
  client.reply().bulk(word);
  client.reply().integer(static_cast<int64_t>(id));
  client.message_came(begin);
  client.output_ready();
}

// Returns the keys that the user's key patterns let it read, whichever commands and databases it may use for that.
Broadcasts::Keys readable_keys(const access::Catalog& catalog, const access::User* user, Broadcasts::Keys keys) {
  if (user == nullptr || user->unrestricted()) return keys;
  std::vector<access::Selector> selectors = user->selectors();
  for (access::Selector& selector : selectors) {
    for (const char* rule : {"+@all", "alldbs"}) (void)selector.apply(rule);
  }
  std::erase_if(keys, [&, get = catalog.find("get")](std::string_view key) {
    const std::string_view request[] = {"get", key};
    return std::ranges::none_of(selectors, [&](const access::Selector& selector) {
      return selector.check(*get, request, 0).denial == access::Denial::none;
    });
  });
  return keys;
}

}  // namespace

Invalidations::Invalidations(Keyspace& keys, RandomSource& random) : data_(keys), random_(random), keys_(keys.seed()) {
  watch_keys(false);
}

void Invalidations::attach(server::Server& server, std::function<uint64_t()> used_memory) {
  server_ = &server;
  used_memory_ = std::move(used_memory);
}

void Invalidations::limit_keys(uint64_t most) {
  constexpr int kAtOnce = 1000;
  most_keys_ = most;
  for (int i = 0; i < kAtOnce && over_limit(); ++i) forget_spare_key();
}

TrackedKeys::Client Invalidations::enlist_number(server::Session& client) {
  const TrackedKeys::Client number = keys_.enlist();
  if (number >= clients_.size()) clients_.resize(number + 1);
  clients_[number] = &client;
  ++enlisted_;
  watch_keys(true);
  return number;
}

void Invalidations::dismiss_number(TrackedKeys::Client number, TrackedKeys::Client heir) {
  clients_[number] = nullptr;
  keys_.dismiss(number, heir);
  if (--enlisted_ > 0) return;
  watch_keys(false);
  clear();
}

void Invalidations::enlist(server::Session& client) {
  uint32_t& number = client.tracking_number;
  if (number == server::Session::kUntracked) number = enlist_number(client);
  for (const std::string& prefix : client.tracking->prefixes) broadcasts_.add(prefix, client);
}

void Invalidations::pause(server::Session& client) {
  for (const std::string& prefix : client.tracking->prefixes) broadcasts_.remove(prefix, client);
}

void Invalidations::dismiss(server::Session& client) {
  if (client.tracking_number != server::Session::kUntracked) hand_over(client);
  dismiss_heir(client);
}

void Invalidations::hand_over(server::Session& client) {
  const ClientTracking* tracking = client.tracking.get();
  const TrackedKeys::Client number = std::exchange(client.tracking_number, server::Session::kUntracked);
  server::Session* listener =
      tracking == nullptr || tracking->redirect == 0 ? nullptr : server_->find_by_client_id(tracking->redirect);
  TrackedKeys::Client takes_over = TrackedKeys::kNobody;
  if (listener != nullptr && (keys_.keys_of(number) > 0 || !tracking->prefixes.empty())) {
    Heir& heir = heirs_[listener->id];
    if (heir.number == TrackedKeys::kNobody) heir.number = enlist_number(*listener);
    takes_over = heir.number;
    inherit_prefixes(*listener, heir, *tracking);
    for (Change& change : changes_) {  // not told yet
      if (!ClientNumbers::has(change.clients.bytes(), number)) continue;
      if (!ClientNumbers::has(change.clients.bytes(), takes_over)) change.clients.add(takes_over);
    }
  }
  if (tracking != nullptr) pause(client);
  dismiss_number(number, takes_over);
}

// Beyond very many prefixes the listener is told to forget everything, and needs none of them any more.
void Invalidations::inherit_prefixes(server::Session& listener, Heir& heir, const ClientTracking& from) {
  for (const std::string& prefix : from.prefixes) {
    if (heir.prefixes.insert(prefix).second) broadcasts_.add_heir(prefix, listener);
  }
  if (heir.prefixes.size() <= kMaxInheritedPrefixes) return;
  for (const std::string& prefix : std::exchange(heir.prefixes, {})) broadcasts_.remove_heir(prefix, listener);
  server::broadcast(receivers({}, {&listener}), 0, server_->output_memory,
                    [](resp::Writer& writer) { write_message(writer, {}); });
}

void Invalidations::dismiss_heir(server::Session& client) {
  const auto found = heirs_.find(client.id);
  if (found == heirs_.end()) return;
  const Heir heir = std::move(found->second);
  heirs_.erase(found);
  for (const std::string& prefix : heir.prefixes) broadcasts_.remove_heir(prefix, client);
  dismiss_number(heir.number);
}

// --- What clients have read, and what has changed since ---

void Invalidations::note_read(const server::Session& client, const command::CommandSpec& spec,
                              std::span<const std::string_view> args) {
  const ClientTracking& tracking = *client.tracking;
  if (!tracking.tracks_next()) return;
  for (const int at : command::key_positions(spec, args)) {
    keys_.add(args[static_cast<size_t>(at)], client.tracking_number);
    if (over_limit()) forget_spare_key();
  }
}

void Invalidations::forget(int db, std::string_view key, uint64_t author) {
  auto clients = keys_.take(key);
  if (!clients) return;
  changes_.push_back({db, std::string(key), std::move(*clients), author});
  any_ = true;
  if (changes_.size() >= merge_at_) merge_changes();
}

void Invalidations::forget_slots(const cluster::SlotSet& slots) {
  constexpr int kSteps = 32;
  if (!on()) return;
  slots.for_each([this](unsigned slot) {
    if (keys_.any_in_slot(slot)) moved_.push_back(static_cast<uint16_t>(slot));
  });
  for (int i = 0; i < kSteps && !moved_.empty(); ++i) forget_moved_keys();
  // The server does not know which keys a client with prefixes has cached.
  if (!broadcasts_.empty()) any_ = prefixes_moved_ = true;
  if (any_) server_->request_turn_end();
}

void Invalidations::forget_moved_keys() {
  for (const std::string& key : keys_.some_in_slot(moved_.back())) forget(0, key, kNobody);
  if (!keys_.any_in_slot(moved_.back())) moved_.pop_back();
}

// A script may read and change the same keys a million times.
void Invalidations::merge_changes() {
  std::unordered_map<std::string_view, Change*> known;
  std::vector<Change> merged;
  merged.reserve(changes_.size());  // so that its elements stay in place
  for (Change& change : changes_) {
    const auto [found, is_new] = known.try_emplace(change.key, nullptr);
    if (!is_new) {
      found->second->add(change);
      continue;
    }
    merged.push_back(change);
    found->second = &merged.back();
  }
  changes_ = std::move(merged);
  merge_at_ = std::max(kFewChanges, 2 * changes_.size());
}

void Invalidations::Change::add(const Change& other) {
  if (author != other.author) author = kNobody;
  ClientNumbers::for_each(other.clients.bytes(), [this](TrackedKeys::Client client) {
    if (!ClientNumbers::has(clients.bytes(), client)) clients.add(client);
  });
}

void Invalidations::changed(int db, std::string_view key, uint64_t author) {
  forget(db, key, author);
  if (broadcasts_.empty()) return;
  broadcasts_.changed(key, author, most_keys_ == 0 ? SIZE_MAX : most_keys_);
  any_ |= broadcasts_.any_changed();
}

// No client is the author of an expiry, whoever found it.
void Invalidations::elements_expired(int db, std::string_view key, std::span<const std::string>, bool) {
  if (!on()) return;
  for (Change& change : changes_) {
    if (change.key == key) change.author = kNobody;
  }
  changed(db, key, kNobody);
}

void Invalidations::change_all() {
  if (!on()) return;
  clear();
  any_ = all_changed_ = true;
  server_->request_turn_end();  // a full sync is no command that ends
}

void Invalidations::clear() {
  Dict garbage = keys_.clear();
  if (data_.reclaimer() != nullptr && worth_reclaiming(garbage)) {
    const size_t count = garbage.size();
    data_.reclaimer()->reclaim(std::move(garbage), count);
  }
  changes_.clear();
  broadcasts_.forget_changes();
  moved_.clear();
  any_ = all_changed_ = prefixes_moved_ = false;
  unsent_bytes_ = 0;
}

// --- Telling ---

void Invalidations::tell() {
  any_ = false;
  const uint64_t before = used_memory_();
  if (all_changed_ || prefixes_moved_) tell_to_flush(!all_changed_);
  all_changed_ = prefixes_moved_ = false;
  // Keys that the same clients have read are told together, which takes their memory once.
  const std::vector<Change> changes = std::exchange(changes_, {});
  for (auto first = changes.begin(); first != changes.end();) {
    const auto last = std::find_if(first, changes.end(), [&](const Change& change) {
      return change.author != first->author || change.clients.bytes() != first->clients.bytes();
    });
    tell_of({first, last});
    first = last;
  }
  if (broadcasts_.any_changed()) server_->request_turn_end();
  const uint64_t after = used_memory_();
  if (after > before) unsent_bytes_ += after - before;
}

void Invalidations::tell_to_flush(bool only_broadcasts) {
  Clients clients, heirs;
  for (TrackedKeys::Client number = 0; number < clients_.size(); ++number) {
    server::Session* client = clients_[number];
    if (client == nullptr) continue;
    if (client->tracking_number != number) {
      if (!only_broadcasts || !heirs_.at(client->id).prefixes.empty()) heirs.push_back(client);
    } else if (client->tracking != nullptr) {
      if (!only_broadcasts || client->tracking->mode == ClientTracking::Mode::broadcast) clients.push_back(client);
    }
  }
  server::broadcast(receivers(clients, heirs), 0, server_->output_memory,
                    [](resp::Writer& writer) { write_message(writer, {}); });
}

// A client that does not hear of its own change still has the key, if it has not deleted it, and hears of the next one.
void Invalidations::tell_of(std::span<const Change> changes) {
  Clients clients, heirs;
  ClientNumbers::for_each(changes.front().clients.bytes(), [&](TrackedKeys::Client number) {
    server::Session* client = clients_[number];
    if (client == nullptr) return;
    if (client->tracking_number != number) return heirs.push_back(client);
    if (client->tracking == nullptr) return;
    if (client->tracking->mode == ClientTracking::Mode::broadcast) return;  // and hears of its prefixes
    if (client->tracking->no_loop && client->id == changes.front().author) {
      for (const Change& change : changes) {
        if (data_.find_raw(change.db, change.key) != nullptr) keys_.add(change.key, number);
      }
    } else {
      clients.push_back(client);
    }
  });
  size_t bytes = 0;
  for (const Change& change : changes) bytes += change.key.size() + 40;
  server::broadcast(receivers(clients, heirs), bytes, server_->output_memory, [&](resp::Writer& writer) {
    for (const Change& change : changes) write_message(writer, {change.key});
  });
}

void Invalidations::end_turn() {
  if (any()) tell();
  unsent_bytes_ = 0;
  if (!broadcasts_.any_changed()) return;
  const auto send = [this](const Clients& to, const Keys& keys) {
    size_t bytes = 0;
    for (const std::string_view key : keys) bytes += key.size() + 16;
    server::broadcast(to, bytes, server_->output_memory, [&](resp::Writer& writer) { write_message(writer, keys); });
  };
  broadcasts_.tell([&](const Clients& all_clients, const Clients& all_heirs, const Keys& keys) {
    std::unordered_map<const access::User*, std::pair<Clients, Clients>> by_user;
    for (server::Session* client : all_clients) by_user[client->user.get()].first.push_back(client);
    for (server::Session* heir : all_heirs) by_user[heir->user.get()].second.push_back(heir);
    // NOLINTNEXTLINE(bugprone-nondeterministic-pointer-iteration-order): Each client belongs to one user.
    for (const auto& [user, sessions] : by_user) {
      const auto& [clients, heirs] = sessions;
      const Keys readable = readable_keys(server_->users.catalog(), user, keys);
      const bool has_all = readable.size() == keys.size();
      if (has_all || !readable.empty()) send(receivers(clients, has_all ? heirs : Clients()), readable);
      // An heir's cache may have the keys of another user, so it is told to forget everything.
      if (!has_all) send(receivers({}, heirs), {});
    }
  });
}

// Returns who gets the messages of these clients, and the heirs that do not get one already.
Invalidations::Clients Invalidations::receivers(const Clients& clients, const Clients& heirs) const {
  Clients found;
  for (server::Session* client : clients) {
    if (server::Session* to = receiver(*client)) found.push_back(to);
  }
  const size_t told = found.size();
  for (server::Session* heir : heirs) {
    const auto end = found.begin() + static_cast<std::ptrdiff_t>(told);
    if (can_hear(*heir) && std::find(found.begin(), end, heir) == end) found.push_back(heir);
  }
  return found;
}

// Returns who gets this client's messages; null if nobody can.
server::Session* Invalidations::receiver(server::Session& client) const {
  ClientTracking& tracking = *client.tracking;
  if (tracking.redirect == 0) return client.protocol() == 3 ? &client : nullptr;
  server::Session* other = server_->find_by_client_id(tracking.redirect);
  if (other != nullptr && !other->leaving) return can_hear(*other) ? other : nullptr;
  tracking.redirect_broken = true;
  if (client.protocol() == 3) send_own(client, "tracking-redir-broken", tracking.redirect);
  return nullptr;
}

// --- Tidying ---

bool Invalidations::tidy(const Clock& clock, Instant until) {
  constexpr int kBetweenLooks = 16;
  while (must_tidy()) {
    for (int i = 0; i < kBetweenLooks && must_tidy(); ++i) {
      if (!moved_.empty()) {
        forget_moved_keys();
      } else if (over_limit()) {
        forget_spare_key();
      } else {
        keys_.sweep();
      }
    }
    if (clock.now() >= until) break;
  }
  if (any()) tell();
  return must_tidy();
}

}  // namespace holdfast::node
