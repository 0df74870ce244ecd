// The cluster's state, as this node sees it: whether requests are served.
//
// A primary serves only as long as a majority of voters has heard from it within the timeout: so long nobody can be elected
// in its place, because each of these voters would have to hold it for down first. It counts the PINGs that were answered,
// from the time when they left. When it has been out of reach, or was restarted, it must not serve before it would have
// heard of a successor. If no voter of a majority knows of a newer epoch, there has been no election; if all members have
// answered, there is nothing more to hear.
#pragma once

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// `saved`: what must be saved could be, last.
void judge_health(Step& step, bool saved);

// How long it may take to hear of a successor.
Nanos quarantine(const Shared& s);

// What its replicas have said since this node was started or out of reach last.
enum class Replicas : uint8_t {
  follow,   // all have answered
  awaited,  // one has not, and still may
  away,     // one is gone: it may have been elected before
};
Replicas replicas_since_absence(const Shared& s);

// Another node may have been elected in this one's place, and has not said so yet: nothing is served until it would have.
void doubt_own_place(Step& step);

// Until when this primary knows that another may be elected in its place. A restart must not make it serve before that.
Instant replaceable_until(const Shared& s);

}  // namespace holdfast::cluster
