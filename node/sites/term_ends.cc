#include "node/sites/term_ends.h"

#include <algorithm>

namespace holdfast::node::sites {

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
  return std::ranges::find_first_of(ends_, others.ends_, conflict) != ends_.end();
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
