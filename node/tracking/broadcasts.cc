#include "node/tracking/broadcasts.h"

#include <algorithm>
#include <iterator>

#include "common/session/client_tracking.h"

namespace holdfast::node {

Broadcasts::Prefix& Broadcasts::at(std::string_view prefix) {
  const auto [found, is_new] = prefixes_.try_emplace(std::string(prefix));
  if (is_new) ++lengths_[prefix.size()];
  return found->second;
}

void Broadcasts::drop_if_unused(Prefixes::iterator prefix) {
  if (!prefix->second.clients.empty() || !prefix->second.heirs.empty()) return;
  const auto length = lengths_.find(prefix->first.size());
  if (--length->second == 0) lengths_.erase(length);
  prefixes_.erase(prefix);
}

void Broadcasts::add(std::string_view prefix, server::Session& client) { at(prefix).clients.insert(&client); }

void Broadcasts::remove(std::string_view prefix, server::Session& client) {
  const auto found = prefixes_.find(prefix);
  if (found != prefixes_.end() && found->second.clients.erase(&client) > 0) drop_if_unused(found);
}

void Broadcasts::add_heir(std::string_view prefix, server::Session& heir) { at(prefix).heirs.insert(&heir); }

void Broadcasts::remove_heir(std::string_view prefix, server::Session& heir) {
  const auto found = prefixes_.find(prefix);
  if (found != prefixes_.end() && found->second.heirs.erase(&heir) > 0) drop_if_unused(found);
}

// Calls visit(Prefix&) for each prefix of the key.
template <class Visit>
void Broadcasts::for_each_of(std::string_view key, Visit&& visit) {
  for (const auto& [length, count] : lengths_) {
    if (length > key.size()) return;
    const auto found = prefixes_.find(key.substr(0, length));
    if (found != prefixes_.end()) visit(found->second);
  }
}

void Broadcasts::changed(std::string_view key, uint64_t author, size_t most) {
  for_each_of(key, [&](Prefix& prefix) {
    any_changed_ = true;
    if (prefix.too_many) return;
    if (const auto known = prefix.changed.find(key); known != prefix.changed.end()) {
      if (known->second != author) known->second = kNobody;
    } else if (prefix.changed.size() >= most) {
      prefix.changed.clear();
      prefix.too_many = true;
    } else {
      prefix.changed.emplace(key, author);
      changed_bytes_ += 96 + key.size();
    }
  });
}

// Returns the heirs to which no client of the prefix has its messages sent.
Broadcasts::Clients Broadcasts::heirs_left_out(const Prefix& prefix) {
  if (prefix.heirs.empty()) return {};
  std::set<uint64_t> reached;
  for (const server::Session* client : prefix.clients) reached.insert(client->tracking->redirect);
  Clients heirs;
  std::ranges::copy_if(prefix.heirs, std::back_inserter(heirs),
                       [&](const server::Session* heir) { return !reached.contains(heir->client_id); });
  return heirs;
}

void Broadcasts::tell_prefix(const Prefix& prefix, const Tell& tell) {
  Clients others;  // all that get the same message
  Keys all;
  for (const auto& [key, author] : prefix.changed) all.push_back(key);
  for (server::Session* client : prefix.clients) {
    const auto own = [&](const auto& change) { return change.second == client->id; };
    if (!client->tracking->no_loop || std::ranges::none_of(prefix.changed, own)) {
      others.push_back(client);
      continue;
    }
    Keys of_others;
    for (const auto& change : prefix.changed) {
      if (!own(change)) of_others.push_back(change.first);
    }
    if (!of_others.empty()) tell({client}, {}, of_others);
  }
  const Clients heirs = heirs_left_out(prefix);
  if (!others.empty() || !heirs.empty()) tell(others, heirs, all);
}

void Broadcasts::tell(const Tell& tell) {
  for (const auto& [text, prefix] : prefixes_) {
    if (prefix.too_many || !prefix.changed.empty()) tell_prefix(prefix, tell);
  }
  forget_changes();
}

void Broadcasts::forget_changes() {
  any_changed_ = false;
  changed_bytes_ = 0;
  for (auto& [text, prefix] : prefixes_) {
    prefix.changed.clear();
    prefix.too_many = false;
  }
}

}  // namespace holdfast::node
