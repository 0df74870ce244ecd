#include "node/sites/term_ends.h"

#include <algorithm>

namespace holdfast::node::sites {

namespace {

using EndList = std::vector<TermEnd>;

// Returns whether one of the terms that followed `first` has ended with unsettled writes.
bool is_followed_by_writes(const EndList& ends, const TermEnd& first) {
  uint64_t term = first.id;
  for (size_t steps = 0; steps < ends.size(); ++steps) {
    const auto next = std::ranges::find(ends, term, &TermEnd::term);
    if (next == ends.end() || next->id == 0) return false;
    if (next->has_writes) return true;
    term = next->id;
  }
  return false;
}

// A primary can be replaced before its own term is committed. Its successor then continues the term before that.
bool may_repeat_lost_term(const EndList& repeating, const EndList& original) {
  return std::ranges::any_of(original, [&](const TermEnd& lost) {
    const auto replaces_it = [&](const TermEnd& end) {
      return end.term == lost.term && end.repeats_writes && !std::ranges::binary_search(original, end);
    };
    return !std::ranges::binary_search(repeating, lost) && std::ranges::any_of(repeating, replaces_it) &&
           is_followed_by_writes(original, lost);
  });
}

}  // namespace

void TermEnds::add(const TermEnd& end) {
  const auto at = std::ranges::lower_bound(ends_, end);
  if (at == ends_.end() || *at != end) ends_.insert(at, end);
  if (ends_.size() > kMaxCount) ends_.erase(ends_.begin());
}

void TermEnds::add_unsettled(const TermEnds& others, Round horizon) {
  for (const TermEnd& end : others.ends_) {
    if (end.round > horizon) add(end);
  }
}

// Another continuation of such an old term is stale, and cannot link anyway.
void TermEnds::drop_settled(Round horizon) {
  std::erase_if(ends_, [&](const TermEnd& end) { return end.round <= horizon; });
}

bool TermEnds::conflict_with(const TermEnds& others) const {
  const auto conflict = [&](const TermEnd& one, const TermEnd& other) {
    if (one.term != other.term) return false;
    const bool both_have_both =
        std::ranges::binary_search(ends_, other) && std::ranges::binary_search(others.ends_, one);
    return !both_have_both && ((one.repeats_writes && other.has_writes) || (other.repeats_writes && one.has_writes));
  };
  return std::ranges::find_first_of(ends_, others.ends_, conflict) != ends_.end() ||
         may_repeat_lost_term(ends_, others.ends_) || may_repeat_lost_term(others.ends_, ends_);
}

void TermEnds::put(std::string& to) const {
  if (!empty()) put_number(to, ends_.size());
  for (const TermEnd& end : ends_) {
    put_number(to, end.time);
    put_word(to, end.id);
    put_word(to, end.term);
    put_number(to, end.round);
    put_number(to, end.has_writes);
    put_number(to, end.repeats_writes);
  }
}

TermEnds TermEnds::read(Decoder& from) {
  TermEnds ends;
  for (uint64_t left = from.up_to(kMaxCount); left > 0 && from.ok(); --left) {
    ends.add({from.number(), from.word(), from.word(), from.round(), from.flag(), from.flag()});
  }
  from.require(!ends.empty());
  return ends;
}

}  // namespace holdfast::node::sites
