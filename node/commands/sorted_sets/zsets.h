// Sorted sets, element by element: ZADD, ZINCRBY, ZREM, ZCARD, ZSCORE, ZMSCORE, ZRANK, ZREVRANK, ZSCAN; and what other
// commands need of them.
#pragma once

#include <memory>
#include <string_view>

#include "node/collections/zset_object.h"
#include "node/commands/sorted_sets/zset_ranges.h"
#include "node/engine/call.h"

namespace holdfast::node {

// Carries out ZADD; GEOADD is one with other words.
void zadd(Call& call);

// Stores the result of a ...STORE command at `key`, in place of whatever the key held, and replies its size. An empty
// set leaves no key. `event` is the keyspace event to publish.
void store_zset(Call& call, std::string_view key, std::unique_ptr<ZsetObject> set, std::string_view event);

// Names the elements that are about to be removed. Requires Call::cells.
void record_removals(Call& call, std::string_view key, const ZsetObject& set, RankRange range);

}  // namespace holdfast::node
