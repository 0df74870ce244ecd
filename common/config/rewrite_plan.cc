#include "common/config/rewrite_plan.h"

#include <algorithm>

namespace holdfast::config {

namespace {

bool matches_both(const Option& option, std::vector<Occurrence> first, std::span<const Occurrence> then) {
  first.insert(first.end(), then.begin(), then.end());
  return option.matches(first);
}

// Returns a key that no line of the file has, so that the file's lines are dropped and the new ones appended.
std::string at_the_end(std::string key) { return std::move(key) + '\n'; }

// Returns whether the file needs new lines at its end to override an included file.
bool must_append(const Mentions& mentions) {
  return mentions.included && (mentions.own_before_included || !mentions.own);
}

// Returns the lines that give the present value in the file itself.
std::vector<OwnedLine> new_lines(const Option& option, const Mentions& mentions, bool every) {
  const bool append = must_append(mentions);
  std::vector<OwnedLine> lines;
  if (option.has(kOmittedAtDefault) && option.is_default() && !mentions.included && !every) return lines;
  for (const Option::Line& line : mentions.included ? option.overruling_lines() : option.lines()) {
    Words words{option.name()};
    words.insert(words.end(), line.words.begin(), line.words.end());
    std::string key = option.key(line.words);
    const bool wanted = line.append && (every || mentions.own || mentions.included || !option.is_default());
    lines.push_back({append ? at_the_end(std::move(key)) : std::move(key), write_line(words), wanted});
  }
  return lines;
}

}  // namespace

OptionPlan plan_option(const Option& option, const Mentions& mentions, RewriteScope scope) {
  OptionPlan plan;
  // A value from the environment may be a secret, and must cease to apply when its variable is removed.
  if (std::ranges::any_of(mentions.given_lines, &Directive::in_environment) &&
      matches_both(option, mentions.in_file, mentions.given)) {
    return plan;
  }
  const bool every = scope == RewriteScope::all && !mentions.own;
  bool overrule = false;
  if (!every && option.matches(mentions.in_file)) {
    overrule = !matches_both(option, mentions.in_file, mentions.given);
  } else {
    std::vector<Occurrence> present;
    for (const Option::Line& line : option.overruling_lines()) present.push_back({line.words, 0});
    overrule = !matches_both(option, std::move(present), mentions.given);
    // A value that the command line adds (`--save 60 5`) would count twice if the file had it too.
    if (overrule && !every && matches_both(option, mentions.in_file, mentions.given)) return plan;
    plan.keep = false;
    plan.lines = new_lines(option, mentions, every);
  }
  // An operator's own line after an `include` is meant to override it for good, so that line gets no marks.
  if ((mentions.marked && mentions.own) || (!plan.keep && must_append(mentions))) {
    for (const Directive* line : mentions.included_lines) plan.lines.push_back(overruling_line(*line));
  }
  if (!overrule) return plan;
  for (const Directive* line : mentions.given_lines) plan.lines.push_back(overruling_line(*line));
  return plan;
}

}  // namespace holdfast::config
