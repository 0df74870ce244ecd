// Commands that add to lists, read and edit them; and what other commands need of lists.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include "node/collections/list_object.h"
#include "node/commands/support/objects.h"
#include "node/engine/call.h"
#include "node/engine/list_write.h"

namespace holdfast::node {

using ListEnd = ListObject::End;

// Returns the keyspace event of a push at this end.
std::string_view push_event(ListEnd end);

// Resolves negative indexes, which count from the end, and clamps the range to the list. May return an empty one.
ListRange cut_range(int64_t start, int64_t stop, size_t length);

// Estimates how much reply_elements() copies.
size_t reply_bytes(const ListObject& list, ListRange range);
// Replies each element of the range as a bulk string. Requires a range within the list.
void reply_elements(resp::Writer& reply, const ListObject& list, ListRange range, bool backwards = false);

}  // namespace holdfast::node
