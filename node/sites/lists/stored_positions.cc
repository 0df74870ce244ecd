#include "node/sites/lists/stored_positions.h"

#include <algorithm>
#include <boost/endian/conversion.hpp>
#include <span>

#include "node/sites/cell.h"
#include "node/sites/encoding.h"

namespace holdfast::node::sites {

namespace {

// Searches walk one node element by element, so the nodes are small.
constexpr ListObject::Limits kPositionNodes{.fill = -1};

}  // namespace

std::string StoredPositions::Run::position(size_t list_index) const {
  return founding_position(founding_index + (list_index - index));
}

StoredPositions::Run StoredPositions::Run::longest_part_between(const Splices& splices) const {
  Run longest{index, founding_index, 0};
  uint64_t from = index;
  const auto consider = [&](uint64_t to) {
    if (to > from + longest.count) longest = {from, founding_index + (from - index), to - from};
  };
  for (const Splice& splice : splices) {
    consider(std::min<uint64_t>(splice.index, end()));
    from = std::max<uint64_t>(from, splice.end());
  }
  consider(end());
  return longest;
}

StoredPositions::StoredPositions(const ListObject& entry, size_t size) : run_{.count = size} {
  if (entry.size() == 0) return;
  Decoder header(entry.peek(ListObject::End::head).text);
  header.require(header.word() == 0);
  Run run{header.word(), header.word(), header.word()};
  if (!header.finished() || run.count == 0) run = {};
  const size_t listed = entry.size() - (run.count > 0 ? 1 : 0);
  if (listed > size || run.count != size - listed || run.index > listed) return;
  entry_ = &entry;
  run_ = run;
}

ListObject::Bound StoredPositions::find(std::string_view position, ListWalk& walk) const {
  ListObject::Bound bound;
  if (entry_ != nullptr) bound = walk.lower_bound(*entry_, position);
  if (run_.count == 0) return bound;
  bound.index -= std::min(bound.index, headers());
  if (bound.index < run_.index) return bound;
  if (bound.index > run_.index || bound.found) return {bound.index + run_.count, bound.found};

  if (position < run_.position(run_.index)) return {run_.index, false};
  if (position > run_.position(run_.end() - 1)) return {run_.end(), false};
  // A founding position ends with its index.
  const auto* last_word = reinterpret_cast<const unsigned char*>(&position[kPositionBytes - sizeof(uint64_t)]);
  return {run_.index + (boost::endian::load_big_u64(last_word) - run_.founding_index), true};
}

void StoredPositions::for_each(std::span<const ListRange> ranges,
                               const std::function<void(std::string_view)>& visit) const {
  ListWalk walk;
  Listpack::Scratch scratch;
  const auto listed = [&](size_t index) {
    return walk.at(*entry_, headers() + index - (index < run_.index ? 0 : run_.count)).view(scratch);
  };
  for (const ListRange& range : ranges) {
    for (size_t index = range.start; index < range.start + range.count; ++index) {
      const bool in_run = index >= run_.index && index < run_.end();
      const std::string_view position = in_run ? "" : listed(index);
      // This also replaces a damaged position, which the peers would reject.
      position.size() == kPositionBytes ? visit(position) : visit(run_.position(index));
    }
  }
}

void StoredPositions::splice(ListObject& entry, size_t size, Splices splices) {
  const StoredPositions before(entry, size);
  entry.erase_range(0, before.entry_ != nullptr ? before.headers() : entry.size(), kPositionNodes);

  const Run& run = before.run_;
  Run kept = run.longest_part_between(splices);
  if (kept.count < run.count) {
    std::string bytes;
    for (size_t index = run.index; index < kept.index; ++index) bytes += run.position(index);
    for (size_t index = kept.end(); index < run.end(); ++index) bytes += run.position(index);
    Splice listed{.index = run.index};
    for (size_t at = 0; at < bytes.size(); at += kPositionBytes)
      listed.inserted.emplace_back(&bytes[at], kPositionBytes);
    entry.splice({&listed, 1}, kPositionNodes);
  }
  if (kept.count == 0) return entry.splice(splices, kPositionNodes);

  const auto middle =
      std::ranges::partition_point(splices, [&](const Splice& each) { return each.index <= kept.index; });
  const std::span earlier(splices.begin(), middle), later(middle, splices.end());
  for (Splice& splice : later) splice.index -= kept.count;
  entry.splice(later, kPositionNodes);
  entry.splice(earlier, kPositionNodes);
  for (const Splice& splice : earlier) kept.index = kept.index + splice.inserted.size() - splice.removed;

  std::string header;
  for (const uint64_t word : {uint64_t{0}, kept.index, kept.founding_index, kept.count}) put_word(header, word);
  entry.push(ListObject::End::head, header, kPositionNodes);
}

}  // namespace holdfast::node::sites
