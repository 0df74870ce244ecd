// A log line as data: pure state machines return notices, and their driver passes them to log::write().
#pragma once

#include <string>

#include "common/log/log.h"

namespace holdfast {

struct Notice {
  using Level = log::Level;
  Level level = Level::notice;
  std::string text;
};

}  // namespace holdfast
