// Separates what a sentinel has learned from its settings, and joins the two again at a start with state-dir. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// Returns the ID, epochs, votes, primaries, members and strict-mode records. Of the settings, it keeps only those that a
// `sentinel monitor` line needs in order to be read: the quorum and resolve-hostnames.
PersistentState learned_part(const PersistentState& state);
// Returns the settings, with the groups sorted by name.
PersistentState settings_part(const PersistentState& state);

// Write and read the text of a state file, which consists of `sentinel` lines. Reading fails if the text is damaged.
std::string text_of_learned(const PersistentState& learned);
Result<PersistentState> parse_learned(std::string_view text);

// Returns the state to start with, and adds lines for the log to `warnings`. The groups and their settings are those of
// the configuration. It may hold learned lines too, from a time without state-dir, and then the later epoch wins.
// Fails if the sentinel could not reach a primary that it has learned.
Result<PersistentState> with_learned(PersistentState configured, const PersistentState& learned,
                                     std::vector<std::string>& warnings);

}  // namespace holdfast::sentinel
