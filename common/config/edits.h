// Finds the edits that an operator has made to the config file and its included files since this process read or wrote
// them, so that a rewrite can leave them in place for the next start.
//
// Lines are compared by subject, such as an option or a user. Comments, spacing and the order of the subjects do not
// matter, and neither does the way in which a file was changed.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/config/directives.h"

namespace holdfast::config {

using Subjects = std::set<std::string>;

// What one line says about a subject.
struct Statement {
  Words words;
  Origin origin = Origin::own;
  bool overruled = false;
  bool operator==(const Statement&) const = default;
};

struct Edit {
  std::vector<Statement> before, now;
};
using Edits = std::map<std::string, Edit>;  // by subject

// The subjects of a line, each with the words that concern it.
using LineParts = std::vector<std::pair<std::string, Words>>;
// Returns the parts of a line that sets an option or a user. An option's subject is its name, and a user's is user_key().
LineParts parts_of_line(const Directive& line, const Registry& registry);
std::string user_key(std::string_view name);

class EditTracker {
 public:
  using Split = std::function<LineParts(const Directive&, const Registry&)>;
  // `sources` are those that the process has just loaded.
  EditTracker(Sources sources, const Registry& registry, FileSystem& fs, Split split = parts_of_line);

  // `text` is the config file as it is now. A blank file has been lost rather than edited.
  Edits find(const std::string& text);
  // Call this when a command changes these subjects: it takes precedence over the edits that `path` has so far.
  void supersede(const std::string& path, const Subjects& subjects);
  // Call this when a rewrite has produced `text` and left the edits of `kept` in place. Logs them if they are new.
  void wrote(const std::string& text, const Subjects& kept);

 private:
  using Statements = std::map<std::string, std::vector<Statement>>;
  Statements read(const std::string& text);

  Sources sources_;
  const Registry& registry_;
  FileSystem& fs_;
  const Split split_;
  Statements known_;
  bool has_includes_ = false;  // as of the last read()
  // A sentinel rewrites a large file often. While that has neither edits nor includes, its text stands in for known_.
  std::optional<std::string> unedited_;
  Subjects logged_;
};

}  // namespace holdfast::config
