// MEMORY ANALYZE, which starts an analysis (node/engine/memory_analyses.h), and returns its progress or its report.
#pragma once

#include "node/engine/call.h"

namespace holdfast::node {

void memory_analyze(Call& call);

}  // namespace holdfast::node
