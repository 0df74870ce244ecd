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

// Returns whether one dataset may have repeated writes whose originals are in the other.
bool may_repeat(const EndList& repeating, const EndList& original) {
  const auto conflict = [&](const TermEnd& repeat, const TermEnd& lost) {
    if (repeat.term != lost.term || !repeat.repeats_writes) return false;
    const bool has_lost = std::ranges::binary_search(repeating, lost);
    const bool has_repeat = std::ranges::binary_search(original, repeat);
    if (lost.has_writes) return !has_lost || !has_repeat;
    // A primary can be replaced before its own term is committed, so the writes of later terms may be repeated too,
    // unless a dataset has merged both ends without a conflict.
    return !has_lost && !has_repeat && is_followed_by_writes(original, lost);
  };
  return std::ranges::find_first_of(repeating, original, conflict) != repeating.end();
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
  return may_repeat(ends_, others.ends_) || may_repeat(others.ends_, ends_);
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
