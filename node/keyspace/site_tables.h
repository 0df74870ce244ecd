// The layout of the site tables, which hold what active-active replication knows about keys.
//
// They are a second Keyspace without observers or expiries, so snapshots cut them like any other table. Each database
// has two, whose entries are named after its keys.
#pragma once

namespace holdfast::node {

inline constexpr int kSiteTablesPerDb = 2;

// An entry is a string with the key's header, or a hash. The hash's empty field has the header, and each other field is
// named by a cell's type byte and name.
constexpr int metadata_table(int db) { return db * kSiteTablesPerDb; }
// An entry is a list that describes the positions of a list's elements.
constexpr int positions_table(int db) { return db * kSiteTablesPerDb + 1; }

}  // namespace holdfast::node
