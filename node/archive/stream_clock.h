// Tells when the bytes of the replication stream were written, even if the archiver receives them much later. Pure.
//
// A node that reports an offset proves that everything up to there has been written by then. So a byte's time is that of the
// first report that includes it, or else the present. Without this, an archiver that has fallen behind would claim seconds
// whose writes it has yet to receive.
#pragma once

#include <cstdint>
#include <deque>
#include <map>

#include "common/archive/file_names.h"
#include "common/quorum/history.h"

namespace holdfast::node {

class StreamClock {
 public:
  void observe(const HistoryPosition& reported, archive::Second now);

  struct Reading {
    archive::Second time = 0;
    int64_t up_to = INT64_MAX;  // It holds for the bytes up to this offset.
  };
  // Returns the time of the bytes after `received`, and forgets what is before it.
  Reading read(const HistoryPosition& received, archive::Second now);
  void keep_only(const RunId& branch);

 private:
  std::map<RunId, std::deque<Reading>> branches_;  // Both times and offsets ascend.
};

}  // namespace holdfast::node
