// Asks the members of a group whether they have its data (node/role/data_search.h). Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <optional>

#include "node/role/data_search.h"

namespace holdfast::node {

// Runs the event loop until the search is over or the loop is stopped. Returns the member that serves the data.
std::optional<Endpoint> run_search(DataSearch& search, const Identity& own, boost::asio::io_context& io,
                                   const Clock& clock, const ReplicationConfig& config);

}  // namespace holdfast::node
