// FLUSHDB and FLUSHALL at a site, which delete keys in slices like ordinary DELs.
//
// The caller's request waits unexecuted until its keys are gone, and its handler then only replies. A flush that cannot
// continue therefore needs no error of its own: the request is tried again, and admission refuses it or starts a new
// flush. For the same reason, a proxy can resend it to another primary. A flush continues if its caller disconnects.
#pragma once

#include <cstdint>
#include <list>

#include "common/time/clock.h"
#include "node/sites/site_state.h"

namespace holdfast::node {

class Node;
struct Request;
class SiteDataset;

class SlicedFlushes {
 public:
  explicit SlicedFlushes(SiteDataset& dataset);

  // Starts the flush for this request, unless it is malformed or has one. Returns whether the request must wait for it.
  // The machine must track writes.
  bool holds(const Request& request);
  // Abandons the flushes that cannot continue, and forgets those whose callers have had their reply.
  void end_turn();
  bool wants_slice() const;
  void slice(Instant until);

 private:
  struct Flush {
    uint64_t client = 0;
    uint64_t request = 0;  // how many of the client's requests came before
    sites::Term term;      // A cursor may mean nothing in the dataset of another term.
    int db = 0, end_db = 0;
    uint64_t cursor = 0;
  };

  bool must_abandon(const Flush& flush) const;
  void delete_some(Flush& flush);

  SiteDataset& dataset_;
  Node& node_;
  std::list<Flush> running_, finished_;
};

}  // namespace holdfast::node
