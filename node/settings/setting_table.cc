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

// A user's rules are in this order. An option has only the last part.
enum Part : uint8_t { kUserFlags, kUserPasswords, kOtherWords, kPartCount };
using ValueParts = std::array<std::vector<std::string>, kPartCount>;

ValueParts parts_of_value(const std::vector<std::string>& words) {
  ValueParts parts;
  for (const std::string& word : words) {
    Part part = kOtherWords;
    if (words.size() > 1 && (word == "on" || word == "off")) part = kUserFlags;
    if (word.starts_with('#') || word == "nopass" || word == "sanitize-payload" || word == "skip-sanitize-payload")
      part = kUserPasswords;
    parts[part].push_back(word);
  }
  return parts;
}

bool has_parts(const std::string& base) { return base.size() == kPartCount * kDigestDigits; }
std::string part_of_base(const std::string& base, size_t part) {
  return base.substr(part * kDigestDigits, kDigestDigits);
}

std::string digest_of_part(const std::vector<std::string>& words) {
  std::string text;
  put_value(text, words);
  return access::hash_of(text).substr(0, kDigestDigits);
}

}  // namespace

std::string digest_of(const Value& value) {
  std::string digest;
  if (!value) return digest;
  for (const auto& words : parts_of_value(*value)) digest += digest_of_part(words);
  return digest;
}

Value with_edits(const Entry& entry, const Value& edited) {
  const std::string digest = digest_of(edited);
  if (digest == entry.base) return entry.value;
  if (!edited || !has_parts(entry.base)) return edited;
  const auto is_edited = [&](size_t part) { return part_of_base(digest, part) != part_of_base(entry.base, part); };
  if (!entry.value) return is_edited(kUserPasswords) ? edited : Value();
  const ValueParts from_files = parts_of_value(*edited), from_entry = parts_of_value(*entry.value);
  std::vector<std::string> words;
  for (size_t part = 0; part < kPartCount; ++part) {
    const auto& chosen = is_edited(part) ? from_files[part] : from_entry[part];
    words.insert(words.end(), chosen.begin(), chosen.end());
  }
  return words;
}

std::string base_after(const Entry& before, const Value& value, const Value& on_disk) {
  const std::string digest = digest_of(on_disk);
  if (!before.value || !value || value == before.value || !on_disk || !has_parts(before.base)) return digest;
  const ValueParts former = parts_of_value(*before.value), present = parts_of_value(*value);
  std::string base;
  for (size_t part = 0; part < kPartCount; ++part)
    base += part_of_base(former[part] == present[part] ? before.base : digest, part);
  return base;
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
