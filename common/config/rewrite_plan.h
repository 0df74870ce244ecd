// Plans what a rewrite does with one option, from what the sources say about it and its present value. Pure.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/config/option.h"
#include "common/config/rewriter.h"

namespace holdfast::config {

// What the sources of the next start say about an option, each in reading order.
struct Mentions {
  std::vector<Occurrence> in_file;               // the config file and what it includes
  std::vector<Occurrence> given;                 // behind it: standard input, the command line
  std::vector<const Directive*> given_lines;     // the same, as written
  bool own = false;                              // the file itself has a line
  bool included = false;                         // an included file has one
  bool own_before_included = false;              // and the file has one before it
  std::vector<const Directive*> included_lines;  // those of the included files
  bool marked = false;  // the file has a mark for one of these, so an earlier rewrite has overruled them
};

struct OptionPlan {
  bool keep = true;              // the file's lines stay as they are; else `lines` take their place
  std::vector<OwnedLine> lines;  // lines that overrule others are added to those kept
};

OptionPlan plan_option(const Option& option, const Mentions& mentions, RewriteScope scope);

}  // namespace holdfast::config
