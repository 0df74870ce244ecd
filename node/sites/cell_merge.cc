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

// Returns whether `ahead` has a client's write or removal that `behind` does not know. An element's write no longer counts
// once it is evicted, because its collection must be restored whole, unless `ahead` has restored a later value.
bool has_other_write(const CellMetadata& ahead, const CellMetadata& behind, const MergeInput& input) {
  const auto is_other_write = [&](const Put& put) {
    if (put.restores() || put.stamp.round <= input.state.horizon()) return false;
    if (put.fate != Fate::evicted) return !behind.covers(put);
    if (put.removes || behind.covers({put.stamp})) return false;
    const auto is_later = [&](const Put& other) { return !other.implied && other.stamp > put.stamp; };
    return input.type <= CellType::json || (ahead.put && std::ranges::none_of(behind.ended, is_later));
  };
  return (ahead.put && is_other_write(*ahead.put)) || std::ranges::any_of(ahead.ended, is_other_write);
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
    if (theirs_.floor > own_.floor && is_valid(theirs_.floor)) {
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
  bool is_valid(const Stamp& stamp) const {
    return stamp.round > horizon_ && (!input_.clear || stamp.time > input_.clear->time);
  }

  bool take_news(const Put& put) {
    if (!is_valid(put.stamp) || put.stamp < own_.floor || own_.covers(put)) return false;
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
