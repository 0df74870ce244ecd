// The sentinel's words (verdicts, events, phases) as sentences for people who do not know them. Pure.
#pragma once

#include <string>
#include <string_view>

#include "sentinel/metrics/sentinel_facts.h"

namespace holdfast::sentinel {

// Why a replica would not be promoted: "is down", "has seen less of the data". Takes the verdicts of FailoverRecord.
std::string_view verdict_phrase(std::string_view verdict);
// What an event means: of the instance that it names ("is down"), or a sentence of its own. "": only its own words tell.
struct EventPhrase {
  std::string_view says;
  bool of_instance = true;
};
EventPhrase event_phrase(std::string_view name);
// What a failover is doing in this phase: "asking the others for their votes".
std::string_view phase_phrase(std::string_view phase);
std::string_view membership_phrase(std::string_view word);
// Describes an instance that replies with this error: its state, and the words before its address.
struct RefusalPhrase {
  std::string_view state, heading;
};
RefusalPhrase refusal_phrase(std::string_view refusal);
// How a failover ended, if not well; "" for success.
std::string_view result_phrase(std::string_view result);
std::string_view trigger_phrase(std::string_view trigger);

// What strict mode guarantees now, or waits for: "Every acknowledged write is on 2 nodes". It is "" before strict mode has
// started, and if no node serves.
std::string strict_phrase(const StrictView& strict);

// "10.0.0.3:6379 lacks 1.2 MB, written within 3 days; it has 10 keys, 10.0.0.1:6379 had 3000": what it would cost not to
// wait for newer data.
std::string lack_phrase(const AwaitedFacts& awaited);

}  // namespace holdfast::sentinel
