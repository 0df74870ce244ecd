// Writes the server log on a thread while the disk is slow, so that a log file on that disk cannot block the executor.
// Safe from any thread.
#pragma once

#include <cstddef>
#include <functional>

namespace holdfast::log {

// Turning this off takes effect once the queued lines are written, which keeps all lines in order.
void write_in_background(bool on);

// Queues a function that writes one line, or drops it if a megabyte is queued already. Returns false if the caller must
// write the line itself.
bool queue_line(size_t bytes, std::function<void()> write_line);

}  // namespace holdfast::log
