// What the engine needs to know about a site's dataset. Call it only while SiteParts::has_state is set.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string_view>

#include "common/time/clock.h"

namespace holdfast::node {

class SiteData {
 public:
  virtual ~SiteData() = default;

  // Returns the time by which keys expire when the wall clock shows `wall`. It follows the fastest site's clock.
  virtual WallTime time_at(WallTime wall) const = 0;

  virtual size_t metadata_keys() const = 0;
  virtual size_t metadata_bytes() const = 0;
  // Returns the memory that maxmemory does not count: metadata, outboxes and buffers, but not the positions of lists.
  virtual size_t uncounted_bytes() const = 0;

  // Returns whether changes can be recorded for the other sites now. If not, nothing may be evicted.
  virtual bool records_changes() const = 0;
  // Records that a key is about to be evicted.
  virtual void evicting(int db, std::string_view key) = 0;
  // Notes that a client lists the keys which match this pattern, perhaps in order to delete them.
  virtual void note_listing(int db, std::string_view pattern) = 0;
  // Returns whether such a listing includes this expired key, because an absent site may have extended it.
  virtual bool lists_expired(int db, std::string_view key) = 0;
  // Visits the evicted or expired keys that are gone here, but that another site may still restore, from one SCAN cursor to a
  // later one. Two cursors of 0 stand for the whole database.
  virtual void for_each_that_may_return(int db, uint64_t from, uint64_t to,
                                        const std::function<void(std::string_view key)>& visit) = 0;
  // Adds the state record for evicted keys, if there are any, to the pending effects.
  virtual void end_removals() = 0;
  // Must follow the undoing of a transaction or script, whose changes to the site tables and whose records are gone.
  virtual void writes_undone() = 0;
};

}  // namespace holdfast::node
