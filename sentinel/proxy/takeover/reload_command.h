// Both ends of `holdfast-sentinel --proxy --reload PID`, which requests a reload and waits for its outcome.
//
// The command queues a SIGHUP with a random token, so it needs the same permission as `kill`, and does no harm to a node.
// The proxy replies to an abstract unix socket that is named after half of the token.
#pragma once

#include <sys/types.h>

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "sentinel/proxy/takeover/requests.h"

namespace holdfast::sentinel::proxy {

// Returns the proxy's report.
Result<std::string> request_reload(pid_t proxy);

enum class ReloadStatus : char { started = '.', succeeded = '+', failed = '-' };
void report_reload(Request request, ReloadStatus status, std::string_view text = {});

}  // namespace holdfast::sentinel::proxy
