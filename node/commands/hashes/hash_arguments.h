// Parses the commands that have a clause "FIELDS numfields field ...". They accept what either Redis or Valkey accepts,
// because both propagate the arguments as the client gave them: options may come before or after the fields (Redis), and
// may be repeated or combined (Valkey). Each function returns nothing after replying an error, in Redis's words.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "node/commands/hashes/hash_edit.h"
#include "node/commands/support/expiry_options.h"

namespace holdfast::node {

// Reads an expiry of fields and returns it as Unix milliseconds, which are below 2^46.
std::optional<int64_t> read_field_expiry(Call& call, std::string_view text, ExpiryUnit unit);

// Reads the fields of a command without options, such as HTTL.
std::optional<FieldWords> read_fields(Call& call);

// Reads the fields and the conditions of HEXPIRE and its relatives.
std::optional<FieldWords> read_expire_arguments(Call& call, ExpiryConditions& conditions);

// The arguments of HGETEX and HSETEX.
struct FieldOptions {
  FieldWords fields;
  std::optional<ExpiryUnit> unit;
  int64_t expires_ms = HashObject::kNoExpiry;
  bool keep = false;              // PERSIST or KEEPTTL
  bool nx = false, xx = false;    // These conditions are about the key,
  bool fnx = false, fxx = false;  // and these are about the fields.
};
std::optional<FieldOptions> read_hgetex_arguments(Call& call);
std::optional<FieldOptions> read_hsetex_arguments(Call& call);

}  // namespace holdfast::node
