// How far the archiver has recorded a period. It is saved with each segment, and a restart continues from it. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "common/archive/file_names.h"
#include "common/quorum/history.h"

namespace holdfast::node {

struct Recording {
  archive::PeriodName period;
  uint64_t segments = 0;     // how many are complete
  HistoryPosition position;  // after the last of them
  archive::Second end = 0;   // of the last of them

  struct LastBase {
    archive::Second time = 0;  // 0 if a failover has abandoned it
    int64_t offset = 0, size = 0;
  };
  LastBase base;
};

std::string text_of(const Recording& recording);
std::optional<Recording> parse_recording(std::string_view text);

}  // namespace holdfast::node
