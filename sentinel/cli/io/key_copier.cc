#include "sentinel/cli/io/key_copier.h"

#include <algorithm>
#include <set>

#include "sentinel/cli/io/interruption.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

// The temporary node has a live value under this name for an instant. RESTORE would fail if an archived key had it.
constexpr std::string_view kComparedKey = "holdfast-restore:compared:5c1f0e7ab3d94862";

}  // namespace

Result<> KeyCopier::run(ProgressLine& progress, uint64_t expected) {
  const auto databases = source_.databases();
  if (!databases) return std::unexpected(databases.error());
  const auto visit = [&](const Replies& names) -> Result<> {
    if (names.empty()) return {};
    if (auto selected = target_.select(database_); !selected) return selected;
    progress.show(settings_.writes ? fmt::format("Restoring: {} of {} keys", keys_.total(), expected)
                                   : fmt::format("Comparing with the target: {} keys", keys_.total()));
    std::vector<Key> page;
    page.reserve(names.size());
    for (const resp::Reply& name : names) page.push_back({name.text});
    return copy_page(std::move(page));
  };
  for (const int database : *databases) {
    if (!settings_.databases.empty() && !settings_.databases.contains(database)) continue;
    database_ = database;
    if (auto scanned = source_.scan(database, settings_.patterns, visit); !scanned) return scanned;
  }
  return !settings_.databases.empty() || !settings_.patterns.empty() ? Result<>() : copy_libraries();
}

// Repeats its work for the keys that an application has created between the lookup and the RESTORE.
Result<> KeyCopier::copy_page(std::vector<Key> page) {
  while (!page.empty()) {
    if (auto found = look_up(page); !found) return found;
    CommandBatch measure;
    for (const Key& key : page) measure.add({"MEMORY", "USAGE", key.name});
    const auto usages = source_.exchange(measure);
    if (!usages) return std::unexpected(usages.error());
    Keys needed;
    std::vector<uint64_t> sizes;
    for (size_t i = 0; i < page.size(); ++i) {
      Key& key = page[i];
      key.bytes = static_cast<uint64_t>((*usages)[i].integer);
      const bool is_compared = settings_.conflict == OnConflict::suffix && key.live != LiveValue::absent;
      if (is_compared || (settings_.writes && is_written(fate(key)))) {
        needed.push_back(&key);
        sizes.push_back(key.bytes + key.live_bytes);
      } else {
        count(key);
      }
    }
    std::vector<Key> overtaken;
    for (size_t done = 0; done < needed.size();) {
      const auto batch = std::span(needed).subspan(done, restore_batch_length(std::span(sizes).subspan(done)));
      if (auto copied = copy_batch(batch, overtaken); !copied) return copied;
      done += batch.size();
    }
    page = std::move(overtaken);
  }
  return {};
}

Result<> KeyCopier::look_up(std::vector<Key>& page) {
  // A comparison fetches the live values, so it needs their sizes. A preview subtracts those that would be replaced.
  const bool measures =
      settings_.conflict == OnConflict::suffix || (settings_.conflict == OnConflict::replace && !settings_.writes);
  CommandBatch commands;
  for (const Key& key : page)
    measures ? commands.add({"MEMORY", "USAGE", key.name}) : commands.add({"EXISTS", key.name});
  const auto replies = target_.exchange(commands);
  if (!replies) return std::unexpected(replies.error());
  std::vector<Key> served;
  for (size_t i = 0; i < page.size(); ++i) {
    const resp::Reply& reply = (*replies)[i];
    if (reply.is_error() && reply.text.starts_with("MOVED")) {
      keys_.add(KeyFate::refused, database_, page[i].name, reply.text);
      continue;
    }
    if (reply.is_error()) return refusal(page[i], reply.text);
    page[i].live = reply.integer > 0 ? LiveValue::different : LiveValue::absent;
    page[i].live_bytes = measures ? static_cast<uint64_t>(reply.integer) : 0;
    served.push_back(std::move(page[i]));
  }
  page = std::move(served);
  return {};
}

Result<> KeyCopier::copy_batch(std::span<Key* const> batch, std::vector<Key>& overtaken) {
  Result<> outcome = check_interruption();
  if (outcome) outcome = read_values(batch);
  Keys keys(batch.begin(), batch.end());
  std::erase_if(keys, [](const Key* key) { return key->payload.empty(); });
  if (settings_.conflict == OnConflict::suffix) {
    Keys differing = keys;
    const auto matches_or_is_gone = [](const Key* key) { return key->live != LiveValue::different; };
    std::erase_if(differing, matches_or_is_gone);
    if (outcome) outcome = compare(differing, "", &Key::live);
    std::erase_if(differing, matches_or_is_gone);
    if (outcome) outcome = compare(differing, settings_.suffix, &Key::beside);
  }
  if (!outcome) return outcome;
  std::erase_if(keys, [&](const Key* key) {
    if (settings_.writes && is_written(fate(*key))) return false;
    count(*key);
    return true;
  });
  outcome = write(keys, overtaken);
  for (Key* key : batch) std::string().swap(key->payload);
  return outcome;
}

Result<> KeyCopier::read_values(std::span<Key* const> batch) {
  // The expiry comes first, so that a key that expires in between has no payload.
  CommandBatch commands;
  for (const Key* key : batch) {
    commands.add({"PEXPIRETIME", key->name});
    commands.add({"DUMP", key->name});
  }
  auto replies = source_.exchange(commands);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < batch.size(); ++i) {
    resp::Reply& payload = (*replies)[2 * i + 1];
    if (payload.is_error()) {
      return fail("The temporary node cannot read the key {}: {}", printable(batch[i]->name), printable(payload.text));
    }
    batch[i]->expires_ms = std::max<int64_t>((*replies)[2 * i].integer, 0);
    batch[i]->payload = std::move(payload.text);
  }
  return {};
}

// The payload of a value depends on the server and on the order in a hash table. The temporary node therefore loads a live
// payload that differs, and compares the digests.
Result<> KeyCopier::compare(const Keys& keys, std::string_view suffix, LiveValue Key::* result) {
  CommandBatch dumps, digests;
  std::string name;
  for (const Key* key : keys) dumps.add({"DUMP", name.assign(key->name).append(suffix)});
  const auto live = target_.exchange(dumps);
  if (!live) return std::unexpected(live.error());
  Keys doubtful;
  for (size_t i = 0; i < keys.size(); ++i) {
    Key& key = *keys[i];
    const resp::Reply& payload = (*live)[i];
    if (payload.is_error()) return refusal(key, payload.text);
    key.*result = payload.is_null() ? LiveValue::absent : LiveValue::same;
    if (payload.is_null() || is_same_payload(payload.text, key.payload)) continue;
    doubtful.push_back(&key);
    // The digest includes whether a key expires.
    digests.add({"RESTORE", kComparedKey, std::to_string(key.expires_ms), payload.text, "ABSTTL"});
    digests.add({"DEBUG", "DIGEST-VALUE", key.name, kComparedKey});
    digests.add({"DEL", kComparedKey});
  }
  const auto replies = source_.exchange(digests);
  if (!replies) return std::unexpected(replies.error());
  for (size_t i = 0; i < doubtful.size(); ++i) {
    const Replies& pair = (*replies)[3 * i + 1].items;
    if (pair.size() != 2 || pair[0].text != pair[1].text) doubtful[i]->*result = LiveValue::different;
  }
  return {};
}

Result<> KeyCopier::write(const Keys& keys, std::vector<Key>& overtaken) {
  CommandBatch commands;
  std::string name;
  for (const Key* key : keys) {
    name.assign(key->name);
    if (fate(*key) == KeyFate::put_beside) name += settings_.suffix;
    const fmt::format_int expiry(key->expires_ms);
    const std::string_view words[] = {"RESTORE",    name,     {expiry.data(), expiry.size()},
                                      key->payload, "ABSTTL", "REPLACE"};
    commands.add(std::span(words).first(std::size(words) - (settings_.conflict == OnConflict::replace ? 0 : 1)));
  }
  const auto replies = target_.exchange(commands);
  if (!replies) return std::unexpected(replies.error());
  // After a failover, a key that exists is most likely from the first attempt. With a suffix, the comparison will tell.
  const bool busy_is_done = target_.has_repeated() && settings_.conflict != OnConflict::suffix;
  Result<> outcome;
  for (size_t i = 0; i < keys.size(); ++i) {
    const resp::Reply& reply = (*replies)[i];
    const bool is_busy = reply.is_error() && reply.text.starts_with("BUSYKEY");
    if (!reply.is_error() || (is_busy && busy_is_done)) {
      count(*keys[i]);
    } else if (is_busy) {
      overtaken.push_back({keys[i]->name});
    } else if (is_refusal_of_value(reply.text)) {
      keys_.add(KeyFate::refused, database_, keys[i]->name, reply.text);
    } else if (outcome) {
      outcome = refusal(*keys[i], reply.text);
    }
  }
  return outcome;
}

Result<> KeyCopier::copy_libraries() {
  const auto archived = source_.ask({"FUNCTION", "LIST", "WITHCODE"});
  if (!archived) return std::unexpected(archived.error());
  if (archived->items.empty()) return {};
  const auto listed = target_.exchange(CommandBatch({"FUNCTION", "LIST"}));
  if (!listed) return std::unexpected(listed.error());
  if (listed->front().is_error()) return target_.refusal("FUNCTION LIST", listed->front().text);
  std::set<std::string> live;
  for (const resp::Reply& library : listed->front().items) live.insert(std::string(library.field("library_name")));
  // A library's name is part of its code, so it cannot get a suffix.
  const bool replaces = settings_.conflict == OnConflict::replace;
  for (const resp::Reply& library : archived->items) {
    const std::string name(library.field("library_name")), code(library.field("library_code"));
    const KeyFate planned = !live.contains(name) ? KeyFate::create : replaces ? KeyFate::replace : KeyFate::keep;
    if (settings_.writes && is_written(planned)) {
      const auto loaded = target_.exchange(replaces ? CommandBatch({"FUNCTION", "LOAD", "REPLACE", code})
                                                    : CommandBatch({"FUNCTION", "LOAD", code}));
      if (!loaded) return std::unexpected(loaded.error());
      const resp::Reply& reply = loaded->front();
      if (reply.is_error() && !(target_.has_repeated() && reply.text.starts_with("ERR Library"))) {
        return target_.refusal("the function library " + printable(name), reply.text);
      }
    }
    libraries_.add(planned, 0, name);
  }
  return {};
}

void KeyCopier::count(const Key& key) {
  keys_.add(fate(key), database_, key.name);
  if (is_written(fate(key))) growth_ += static_cast<int64_t>(key.bytes);
  if (fate(key) == KeyFate::replace) growth_ -= static_cast<int64_t>(key.live_bytes);
}

std::unexpected<Error> KeyCopier::refusal(const Key& key, std::string_view error) const {
  return target_.refusal("the key " + shortened(printable(key.name), 200), error);
}

}  // namespace holdfast::sentinel::cli
