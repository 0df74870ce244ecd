// Prefetches what a search in a large flat table reads beyond the bytes that FlatTable::prefetch() covers.
// The functions are defined in flat_table.cc, which knows the layout.
#pragma once

#include <string_view>

#include "node/types/flat_table.h"

namespace holdfast::node {

// Each step reads what the one before has prefetched, starting with FlatTable::prefetch().
void prefetch_index(const FlatTable& table);
void prefetch_matches(const FlatTable& table, std::string_view name);

}  // namespace holdfast::node
