// The site state and the site tables as snapshots store them. See docs/formats/site-state.md.
//
// A site entry is one entry of a site table, or the next part of a large one. The caller puts it into an auxiliary field
// or a stream record. Any thread, except for the functions that take a Keyspace.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/formats/primitives/sliced_write.h"
#include "node/sites/site_state.h"
#include "node/types/value.h"

namespace holdfast::node {

class Keyspace;

std::string save_site_state(const sites::SiteState& state);
Result<sites::SiteState> parse_site_state(std::string_view saved);

using PutSiteEntry = std::function<void(std::string_view entry)>;

// Returns the beginning of a site entry. For a string, the string's bytes complete it.
std::string begin_site_entry(int table, std::string_view key, ValueType type);

// Divides the elements of a hash or a list among site entries of a bounded size.
class SiteEntryWriter {
 public:
  SiteEntryWriter(int table, std::string_view key, ValueType type, PutSiteEntry put);

  void add_field(std::string_view name, std::string_view value);
  void add_element(std::string_view element);
  void finish();

 private:
  std::string entry_;
  const size_t head_bytes_;
  const PutSiteEntry put_;
};

// Writes one value of a site table. The key's bytes and the value must outlive the result.
SlicedWrite write_site_value(int table, std::string_view key, const Value& value, PutSiteEntry put);
// Writes all values. `tables` may be null.
void write_site_tables(const Keyspace* tables, const PutSiteEntry& put);

Result<> check_site_entry(std::string_view entry, int databases);
// Adds a site entry that has passed the check. Fails if it contradicts an earlier one.
Result<> load_site_entry(std::string_view entry, Keyspace& tables);

}  // namespace holdfast::node
