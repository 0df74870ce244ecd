// Expiries of hash fields: HEXPIRE, HPEXPIRE, HEXPIREAT, HPEXPIREAT, HTTL, HPTTL, HEXPIRETIME, HPEXPIRETIME, HPERSIST;
// and what HGETEX and its relatives (hash_getset.cc) share with them.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/commands/hashes/hash_arguments.h"
#include "node/commands/hashes/hash_edit.h"

namespace holdfast::node {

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
