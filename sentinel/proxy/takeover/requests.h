// Requests to stop or to reload the proxy. They begin as signals, and are queued in a socket.
#pragma once

#include <cstdint>
#include <optional>

#include "common/base/result.h"

namespace holdfast::sentinel::proxy {

// Any other value is the token of a `--reload` command, which waits for the outcome of its reload.
enum class Request : uint64_t { stop = 0, reload = 1 };

// Installs the signal handlers, and returns the socket with their requests. A second SIGTERM or SIGINT exits immediately.
Result<int> receive_signals();
bool stop_was_signalled();

void send_request(int socket, Request request);
// Returns nothing if no request is waiting, and `stop` once the other end has been closed.
std::optional<Request> take_request(int socket);

}  // namespace holdfast::sentinel::proxy
