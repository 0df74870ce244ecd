// Our links to the other members: made, made anew where one carries nothing, and kept alive by PINGs.
//
// Every node watches one member closely: a replica its primary, and a primary the next voter in the order of IDs. The
// watcher notices a failure on time, and its report spares the others their own wait (detection.h). So an idle node pings
// the rest rarely. It pings everybody briskly while it has news or anything is in doubt.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

void watch_links(Step& step);

}  // namespace holdfast::cluster
