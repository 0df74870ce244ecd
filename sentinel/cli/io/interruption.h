// Lets a command remove its temporary files when the user interrupts it.
#pragma once

#include <atomic>

#include "common/base/result.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::cli {

// From now on, SIGINT, SIGTERM and SIGHUP only set the flag, and end a blocking call such as a question.
void catch_interruptions();
const std::atomic<bool>& interruption_flag();

// These fail once the flag is set.
Result<> check_interruption();
Result<> pause_for(Millis time);

}  // namespace holdfast::sentinel::cli
