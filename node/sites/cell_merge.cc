#include "node/sites/cell_merge.h"

#include <algorithm>
#include <tuple>
#include <utility>

namespace holdfast::node::sites {

namespace {

const Tally* find_tally(const CellMetadata& metadata, const Tally& wanted) {
  const auto at = std::ranges::lower_bound(metadata.tallies, wanted.id(), {}, &Tally::id);
  return at != metadata.tallies.end() && at->id() == wanted.id() ? &*at : nullptr;
}

bool is_valid(const Stamp& stamp, const MergeInput& input) {
  return stamp.round > input.state.horizon() && (!input.clear || stamp.time > input.clear->time);
}

// A put that has settled, or that merge version 1 has replaced, is missing from the metadata without being news.
bool is_news(const Put& put, const CellMetadata& to, const MergeInput& input) {
  return is_valid(put.stamp, input) && put.stamp >= to.floor && !to.covers(put);
}

// Returns whether the put itself is news, and not only its fate.
bool is_unseen(Put put, const CellMetadata& to, const MergeInput& input) {
  put.fate = Fate::current;
  return is_news(put, to, input);
}

// Such a floor hides the puts that it has replaced, so it is not known whether these were evicted.
bool has_new_floor(const CellMetadata& ahead, const CellMetadata& behind, const MergeInput& input) {
  return ahead.floor > behind.floor && is_valid(ahead.floor, input);
}

// Returns whether `ahead` has a client's write or removal that `behind` does not know. An element's write no longer counts
// once it is evicted, because its collection must be restored whole, unless `ahead` has restored a later value.
bool has_other_write(const CellMetadata& ahead, const CellMetadata& behind, const MergeInput& input) {
  const auto is_other_write = [&](const Put& put) {
    if (put.restores() || !is_news(put, behind, input)) return false;
    const auto is_later = [&](const Put& other) { return !other.implied && other.stamp > put.stamp; };
    // The end of a known put matters only if the restoration may repeat that put. It does not repeat a later one that was
    // removed instead of evicted.
    const auto is_restored_instead = [&](const Put& other) { return is_later(other) && other.fate == Fate::evicted; };
    if (!is_unseen(put, behind, input))
      return put.fate == Fate::removed && std::ranges::none_of(behind.ended, is_restored_instead);
    if (put.fate != Fate::evicted) return true;
    return !put.removes &&
           (input.type <= CellType::json || (ahead.put && std::ranges::none_of(behind.ended, is_later)));
  };
  return has_new_floor(ahead, behind, input) || (ahead.put && is_other_write(*ahead.put)) ||
         std::ranges::any_of(ahead.ended, is_other_write);
}

// A clear can arrive ahead of the cells that it has ended, and hides an earlier clear.
bool may_be_cleared(const CellMetadata& metadata, const MergeInput& input) {
  const HybridTime clear = input.clear ? input.clear->repetition : 0;
  return (metadata.put && !metadata.put->removes && metadata.put->stamp.time < clear) ||
         std::ranges::any_of(metadata.tallies,
                             [&](const Tally& tally) { return tally.counts() && tally.made.count < clear; });
}

class CellMerger {
 public:
  CellMerger(CellMetadata& own, const CellMetadata& theirs, const MergeInput& input)
      : own_(own), theirs_(theirs), input_(input), horizon_(input.state.horizon()) {}

  MergedCell merge() {
    const Stamp previous = own_.put ? own_.put->stamp : Stamp();
    const bool is_overtaken =
        theirs_.put && theirs_.put->restores() && (input_.peer_missed_clear || has_other_write(own_, theirs_, input_));
    if (own_.put && own_.put->restores() && has_other_write(theirs_, own_, input_)) end_own_put();
    if (has_new_floor(theirs_, own_, input_)) {
      own_.drop_below(theirs_.floor);
      own_.floor = theirs_.floor;
      result_.changed = replaces_old_value_ = true;
    }
    for (const Put& put : theirs_.ended) {
      if (take_news(put)) own_.add_put(put);
    }
    if (theirs_.put && take_news(*theirs_.put)) merge_current(*theirs_.put, is_overtaken);
    if (!theirs_.tallies.empty()) merge_tallies();
    const bool cleared = own_.has_puts() && (own_.cleared || theirs_.cleared);
    result_.changed |= std::exchange(own_.cleared, cleared) != cleared;

    if (own_.put) {
      result_.base = own_.put->stamp == previous ? MergedCell::Base::own : MergedCell::Base::theirs;
    } else if (previous.time != 0 || replaces_old_value_) {
      result_.base = MergedCell::Base::none;
    }
    return result_;
  }

 private:
  bool take_news(const Put& put) {
    if (!is_news(put, own_, input_)) return false;
    result_.changed = true;
    replaces_old_value_ |= input_.state.is_recent(put.stamp.round);
    return true;
  }

  void end_own_put() {
    own_.end_put(Fate::removed);
    result_.changed = result_.decided = true;
  }

  // The removal of an element takes only the puts that it has seen, so it yields to a concurrent one.
  bool wins(const Put& put, const Put& other) const {
    const auto rank = [&](const Put& each) {
      return std::tuple(!each.restores(), !each.removes || input_.type <= CellType::json, each.stamp);
    };
    return rank(put) > rank(other);
  }

  void merge_current(Put put, bool is_overtaken) {
    const bool has_rival = own_.put && own_.put->id() != put.id();
    if (is_overtaken || input_.state.has_received(put.stamp.writer, put.stamp.time) ||
        (has_rival && !wins(put, *own_.put))) {
      put.fate = Fate::removed;
    }
    result_.decided |= has_rival || put.fate != Fate::current;
    own_.add_put(put);
  }

  void merge_tallies() {
    std::vector<Tally> merged;
    merged.reserve(std::max(own_.tallies.size(), theirs_.tallies.size()));
    auto next = own_.tallies.begin();
    for (Tally tally : theirs_.tallies) {
      if (tally.round <= horizon_) continue;
      while (next != own_.tallies.end() && next->id() < tally.id()) merged.push_back(*next++);
      const Tally known = next != own_.tallies.end() && next->id() == tally.id() ? *next++ : Tally();
      if (known.made.count >= tally.made.count) {
        tally.made = known.made;
      } else if (tally.counts() && input_.state.has_received(tally.writer, tally.made.count)) {
        tally.cancelled = tally.made;
        result_.decided = true;
      }
      if (known.cancelled.count >= tally.cancelled.count) tally.cancelled = known.cancelled;
      result_.changed |= tally != known;
      merged.push_back(tally);
    }
    merged.insert(merged.end(), next, own_.tallies.end());
    own_.tallies = std::move(merged);
  }

  CellMetadata& own_;
  const CellMetadata& theirs_;
  const MergeInput& input_;
  const Round horizon_;
  MergedCell result_;
  bool replaces_old_value_ = false;  // Every new put has seen the value whose own put has settled.
};

}  // namespace

MergedCell merge_cell_metadata(CellMetadata& own, const CellMetadata& theirs, const MergeInput& input) {
  return CellMerger(own, theirs, input).merge();
}

bool survives(const CellMetadata& own, const CellMetadata& theirs) {
  if (own.put && own.put->stamp >= theirs.floor &&
      !theirs.covers({own.put->stamp, Fate::evicted, false, own.put->implied}))
    return true;
  return std::ranges::any_of(own.tallies, [&](const Tally& tally) {
    const Tally* other = find_tally(theirs, tally);
    return tally.counts() && (other == nullptr || other->cancelled.count < tally.made.count);
  });
}

bool is_only_evicted(const CellMetadata& own, const CellMetadata& theirs, const MergeInput& input) {
  if (has_new_floor(theirs, own, input)) return false;
  const Put* last = nullptr;
  bool is_evicted = false;
  for (const Put& put : theirs.ended) {
    if (!is_news(put, own, input) || (put.restores() && put.fate == Fate::removed)) continue;
    if (put.removes) {
      // An eviction also ends a removal that both sites had, on which increments may have built.
      if (put.fate == Fate::removed && is_unseen(put, own, input)) return false;
      is_evicted |= put.fate == Fate::evicted;
      continue;
    }
    // The peer may have overwritten the cell before it evicted the key. An element then gets its old value back, so that
    // the collection is whole. But an overwritten string must not return, nor an element that may have been deleted.
    // A restoration overwrites nothing.
    const bool must_not_return = !put.implied && (input.type <= CellType::json || may_be_cleared(own, input));
    if (must_not_return && is_unseen(put, own, input)) return false;
    if (last == nullptr || put.stamp > last->stamp) last = &put;
  }
  return last != nullptr ? last->fate == Fate::evicted : is_evicted;
}

std::vector<Tally> cancelled_by(const CellMetadata& own, const CellMetadata& theirs) {
  std::vector<Tally> cancelled;
  for (Tally tally : own.tallies) {
    const Tally* other = find_tally(theirs, tally);
    if (other == nullptr) continue;
    if (other->cancelled.count < tally.made.count) tally.made = other->cancelled;
    if (tally.counts()) cancelled.push_back(tally);
  }
  return cancelled;
}

}  // namespace holdfast::node::sites
