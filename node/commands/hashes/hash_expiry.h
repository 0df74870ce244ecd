// Expiries of hash fields: HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT, HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME, HPERSIST;
// and what HGETEX and its relatives (hash_getset.cc) share with them. Readers return nothing after replying an error.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "node/commands/hashes/hash_edit.h"
#include "node/commands/support/arguments.h"

namespace holdfast::node {

// Reads an expiry of fields and returns it as Unix milliseconds, which are below 2^46.
std::optional<int64_t> read_field_expiry(Call& call, std::string_view text, ExpiryUnit unit);

// The errors that read_fields() replies.
struct FieldsErrors {
  std::string_view bad_count = "ERR Number of fields must be a positive integer";
  std::string_view wrong_count = "ERR The `numfields` parameter must match the number of arguments";
};

// Reads the clause "FIELDS numfields field ...", which begins at args[at] and ends the command; a field takes `step`
// words.
std::optional<FieldWords> read_fields(Call& call, size_t at, size_t step, const FieldsErrors& errors = {});

// What a command did to fields. propagate_fields() sends one command and one keyspace event for each kind of change, in
// place of the command itself.
struct FieldChanges {
  std::vector<std::string_view> expiring, persisted, deleted;
  int64_t expires_ms = 0;  // of `expiring`
  size_t count() const { return expiring.size() + persisted.size() + deleted.size(); }
};
void propagate_fields(Call& call, std::string_view key, const FieldChanges& changes, const Edited& edited);

struct SetField {
  std::string_view name, value;
  int64_t expires_ms = HashObject::kNoExpiry;
};
// Propagates HSET, and HPEXPIREAT for the fields that expire, in place of the command: Redis before 8.0 has no HSETEX.
void propagate_set(Call& call, std::string_view key, const std::vector<SetField>& fields);

}  // namespace holdfast::node
