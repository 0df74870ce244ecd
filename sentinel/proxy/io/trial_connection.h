// Checks before a takeover that the new configuration can connect to a node. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>

#include "common/base/result.h"
#include "common/net/resp_link.h"

namespace holdfast::sentinel::proxy {

// Runs the event loop for at most 3 s. A node that accepts the connection but is too busy to reply passes.
Result<> try_connection(boost::asio::io_context& io, net::RespLink::Options options);

}  // namespace holdfast::sentinel::proxy
