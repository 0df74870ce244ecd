// Decides which of an operator's edits a sentinel keeps when it rewrites its config file. Pure.
//
// Settings, users and the list of groups belong to the operator. The ID, the epochs, the votes and the known members
// belong to the sentinel, and so does the choice of the primary once there has been an election.
#pragma once

#include <set>
#include <string>
#include <vector>

#include "common/config/edits.h"
#include "common/config/rewriter.h"
#include "sentinel/state/sentinel_lines.h"

namespace holdfast::sentinel {

// Splits a line for config::EditTracker. A subject is a key_of_line(), except that a monitor line also has a quorum.
config::LineParts parts_of_sentinel_line(const config::Directive& line, const config::Registry& registry);

class EditedLines {
 public:
  // `written` is the state at the previous rewrite. What a command has changed since then takes precedence over an edit.
  // The `joined` group needs no monitor line. `restores_groups` writes the groups and settings that the file is missing.
  EditedLines(config::Edits edits, const PersistentState& written, const PersistentState& state,
              const std::string& joined, bool restores_groups);

  config::Subjects kept() const;
  bool is_kept(const std::string& key) const;  // the file's lines with this key stay as they are
  // Removes the wanted lines that would undo an edit, and puts edited quorums into the monitor lines.
  void adjust(std::vector<config::OwnedLine>& wanted) const;

 private:
  void drop_edits_of(const std::string& group);
  void judge_monitor_line(const PersistentPrimary& group, bool joined, bool restores);

  config::Edits edits_;
  std::set<std::string> untouched_;  // the groups that the operator has added, removed or moved
};

}  // namespace holdfast::sentinel
