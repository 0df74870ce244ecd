#include "node/settings/setting_table.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/access/password.h"
#include "common/link/encoding.h"

namespace holdfast::node::settings {

namespace {

enum class Action : uint8_t { reset, set, delete_user };

void put_time(std::string& out, WallTime time) {
  link::put_number(out, static_cast<uint64_t>(std::max<int64_t>(to_unix_ms(time), 0)));
}

void put_value(std::string& out, const std::vector<std::string>& words) {
  link::put_number(out, words.size());
  for (const std::string& word : words) link::put_string(out, word);
}

// Each change is one string, so that a later version can append fields to it.
void put_change(std::string& out, const Subject& subject, const Entry* entry) {
  Action action = Action::reset;
  if (entry != nullptr) action = entry->value ? Action::set : Action::delete_user;
  std::string fields;
  link::put_number(fields, std::to_underlying(subject.kind));
  link::put_string(fields, subject.name);
  link::put_number(fields, std::to_underlying(action));
  if (entry != nullptr) {
    put_time(fields, entry->time);
    link::put_string(fields, entry->author);
    link::put_string(fields, entry->base);
    put_time(fields, entry->based_at);
    if (entry->value) put_value(fields, *entry->value);
  }
  link::put_string(out, fields);
}

std::optional<Change> parse_change(std::string_view fields) {
  link::Reader in(fields);
  const uint64_t kind = in.number();
  Change change{{static_cast<Kind>(kind), std::string(in.string())}, std::nullopt};
  const uint64_t action = in.number();
  if (!in.ok() || kind > UINT8_MAX || action > std::to_underlying(Action::delete_user)) return std::nullopt;
  if (static_cast<Action>(action) == Action::reset) return change;
  Entry& entry = change.entry.emplace();
  entry.time = from_unix_ms(in.offset());
  entry.author = in.string();
  entry.base = in.string();
  entry.based_at = from_unix_ms(in.offset());
  if (static_cast<Action>(action) == Action::set) {
    entry.value.emplace();
    for (uint64_t left = in.number(); left > 0 && in.ok(); --left) entry.value->emplace_back(in.string());
  }
  const bool has_one_word = entry.value && entry.value->size() == 1;
  if (!in.ok() || (change.subject.kind == Kind::option && !has_one_word)) return std::nullopt;
  return change;
}

constexpr size_t kDigestDigits = 16;

// A user's rules begin with its flags and password hashes.
std::array<std::vector<std::string>, 2> parts_of_value(const std::vector<std::string>& words) {
  const auto permissions = std::ranges::find_if_not(words, [](const std::string& word) {
    return word.starts_with('#') || word == "on" || word == "off" || word == "nopass" || word == "sanitize-payload" ||
           word == "skip-sanitize-payload";
  });
  return {{{words.begin(), permissions}, {permissions, words.end()}}};
}

std::string digest_of_part(const std::vector<std::string>& words) {
  std::string text;
  put_value(text, words);
  return access::hash_of(text).substr(0, kDigestDigits);
}

}  // namespace

std::string digest_of(const Value& value) {
  if (!value) return {};
  const auto [credentials, rest] = parts_of_value(*value);
  return digest_of_part(credentials) + digest_of_part(rest);
}

Value with_edits(const Entry& entry, const Value& edited) {
  if (!edited || edited->size() == 1 || entry.base.size() != 2 * kDigestDigits) return edited;
  auto [credentials, rest] = parts_of_value(*edited);
  const bool same_credentials = entry.base.starts_with(digest_of_part(credentials));
  if (!entry.value) return same_credentials ? Value() : edited;
  auto changed = parts_of_value(*entry.value);
  if (same_credentials) credentials = std::move(changed[0]);
  if (entry.base.ends_with(digest_of_part(rest))) rest = std::move(changed[1]);
  credentials.insert(credentials.end(), rest.begin(), rest.end());
  return credentials;
}

std::string encode(std::span<const Change> changes) {
  std::string out;
  for (const Change& change : changes) put_change(out, change.subject, change.entry ? &*change.entry : nullptr);
  return out;
}

std::string encode(const Table& table) {
  std::string out;
  for (const auto& [subject, entry] : table) put_change(out, subject, &entry);
  return out;
}

size_t encoded_size(const Subject& subject, const Entry& entry) {
  std::string out;
  put_change(out, subject, &entry);
  return out.size();
}

Result<Changes> parse_changes(std::string_view text) {
  Changes changes;
  for (link::Reader in(text); !in.finished();) {
    auto change = parse_change(in.string());
    if (!change) return fail("A change of a replicated user or option is malformed");
    changes.push_back(std::move(*change));
  }
  return changes;
}

Result<Table> parse_table(std::string_view text) {
  auto changes = parse_changes(text);
  if (!changes) return std::unexpected(changes.error());
  Table table;
  for (Change& change : *changes) {
    if (!change.entry || !table.emplace(std::move(change.subject), std::move(*change.entry)).second)
      return fail("The table of replicated users and options is malformed");
  }
  return table;
}

}  // namespace holdfast::node::settings
