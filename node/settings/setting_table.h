// The table of users and options that commands have changed, and its encoding (docs/formats/settings.md). Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/time/clock.h"

namespace holdfast::node::settings {

// A table may contain other kinds, which a later version has written. They are stored, but never applied.
enum class Kind : uint8_t { option = 1, user = 2 };

struct Subject {
  Kind kind = Kind::option;
  std::string name;
  auto operator<=>(const Subject&) const = default;
};

// An option's value is one word. A user's value is its complete rules, or nullopt if there is no such user.
using Value = std::optional<std::vector<std::string>>;

struct Entry {
  Value value;
  WallTime time{};
  std::string author;
  std::string base;     // the digest of what the primary's config files said about the subject
  WallTime based_at{};  // when they said so
  bool operator==(const Entry&) const = default;
};

// A change without an entry returns its subject to the config files.
struct Change {
  Subject subject;
  std::optional<Entry> entry;
  bool operator==(const Change&) const = default;
};
using Changes = std::vector<Change>;
using Table = std::map<Subject, Entry>;

// A user's flags, its passwords and its permissions have a digest each, so that a change of one leaves the others alone.
std::string digest_of(const Value& value);
// Returns the entry's value with those parts of `edited` that differ from its base. Only other passwords bring back a
// deleted user.
Value with_edits(const Entry& entry, const Value& edited);
// Returns the base after a command has changed `before` to `value`. Only the parts that it has changed are taken from `on_disk`.
std::string base_after(const Entry& before, const Value& value, const Value& on_disk);

std::string encode(std::span<const Change> changes);
std::string encode(const Table& table);
size_t encoded_size(const Subject& subject, const Entry& entry);
Result<Changes> parse_changes(std::string_view text);
Result<Table> parse_table(std::string_view text);

}  // namespace holdfast::node::settings
