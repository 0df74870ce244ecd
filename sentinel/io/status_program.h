// `holdfast-sentinel --status`: asks a running sentinel for the state of its groups and prints it, once or again and again.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <span>
#include <string>

#include "sentinel/io/status_client.h"
#include "sentinel/status/status_request.h"
#include "sentinel/status/status_text.h"

namespace holdfast::sentinel {

// `words`: those after --status. Returns the exit status.
int run_status(std::span<const std::string> words);

// The `holdfast` command shares these parts.
struct StatusAnswer {
  std::string text;
  int status = 0;  // to exit with
};

bool wants_colours();
StatusView terminal_view(int64_t now_unix_ms);
// Returns one line. On a terminal, it escapes all characters but ASCII, so that none can act as a control code.
std::string plain_json(const Json& json);
// The answer's status is 0 if clients can write.
Result<StatusAnswer> ask_status(StatusClient& client, const StatusRequest& request);
// Shows one answer after the other until SIGINT or SIGTERM, which also stop `io`. Returns the last one's status.
int watch_status(boost::asio::io_context& io, const std::function<Result<StatusAnswer>()>& ask, bool json,
                 int no_answer);

}  // namespace holdfast::sentinel
