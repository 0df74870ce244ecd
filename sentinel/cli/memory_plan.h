// Decides which nodes `holdfast memory` asks, and reads their replies. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/resp/reply.h"
#include "sentinel/cli/probe.h"

namespace holdfast::sentinel::cli {

// Returns the nodes of a view's group in the order in which to try them: the replicas that are up, and then the primary.
std::vector<Server> nodes_to_analyze(const Json& group);
Server node_of_member(const Json& member);

// Converts the fields of MEMORY ANALYZE or --analyze-rdb. Names become printable, and also appear in hexadecimal if that
// has changed them.
Json analysis_json(const resp::Reply& fields);

struct AnalysisFailure {
  std::string text;
  bool may_pass = false;  // Asking this node again may help.
};

// `had_started`: the node has already replied to this analysis, so a lost connection probably means that it restarts.
AnalysisFailure explain_failed_analysis(const Probe& probe, bool had_started, std::string_view password_file);

}  // namespace holdfast::sentinel::cli
