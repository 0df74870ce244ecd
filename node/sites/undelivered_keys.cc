#include "node/sites/undelivered_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/sites/metadata.h"
#include "node/sites/site_environment.h"

namespace holdfast::node::sites {

namespace {

size_t filter_bytes_for(const SiteOptions& options) {
  constexpr size_t kSmallest = 1024, kLargest = size_t{32} << 20;
  return std::clamp(options.metadata_limit / 4, kSmallest, kLargest);
}

// The state names only each site's latest primary.
bool may_be_own_writer(WriterId writer, const SiteState& state) {
  return std::ranges::none_of(state.reports, [&](const auto& each) {
    return each.first != state.name && each.second.standing.term.writer == writer;
  });
}

bool may_have_own_write(const CellMetadata& metadata, const SiteState& state) {
  const auto is_own = [&](const Put& put) { return may_be_own_writer(put.stamp.writer, state); };
  return (metadata.put && is_own(*metadata.put)) || std::ranges::any_of(metadata.ended, is_own) ||
         std::ranges::any_of(metadata.tallies,
                             [&](const Tally& each) { return may_be_own_writer(each.writer, state); });
}

// A clear does not name its writer.
bool may_have_own_change(KeyStore& key, const SiteState& state) {
  const KeyHeader header = load_header(key.header(), state.horizon());
  if (header.clear || may_have_own_write(header.string, state)) return true;
  if (header.expiry_stamp && may_be_own_writer(header.expiry_stamp->writer, state)) return true;
  bool found = false;
  uint64_t cursor = 0;
  do {
    cursor = key.scan_cell_metadata(cursor, [&](Cell cell, std::string_view bytes) {
      found = found || may_have_own_write(load_metadata(bytes, cell.type, state.horizon()), state);
    });
  } while (cursor != 0 && !found);
  return found;
}

}  // namespace

UndeliveredKeys::UndeliveredKeys(const SiteState& state, const SiteOptions& options)
    : filter_bytes_(filter_bytes_for(options)) {
  for (const std::string& peer : options.peers) {
    if (state.standing_of(peer).forgotten) missed_by_.emplace(peer, KeyFilter::of_all_keys());
  }
}

void UndeliveredKeys::poll(const SiteState& state, const SiteOptions& options, SiteStore& store) {
  const auto is_forgotten = [&](const std::string& peer) { return state.standing_of(peer).forgotten; };
  if (std::ranges::any_of(options.peers, is_forgotten)) add_inherited(state, store);
  if (!newer_since_) newer_since_ = state.round;
  if (state.round < *newer_since_ + kRoundsUntilDelivered) return;
  filter_bytes_ = filter_bytes_for(options);
  std::erase_if(missed_by_, [&](const auto& each) { return !is_forgotten(each.first); });
  for (const std::string& peer : options.peers) {
    if (is_forgotten(peer)) missed_by_.try_emplace(peer, filter_bytes_).first->second.add(older_);
  }
  older_ = std::exchange(newer_, KeyFilter(filter_bytes_));
  newer_since_ = state.round;
  inherits_ = false;
}

void UndeliveredKeys::add_inherited(const SiteState& state, SiteStore& store) {
  if (!std::exchange(inherits_, false)) return;
  std::vector<OwnedKey> keys;
  uint64_t cursor = 0;
  do {
    keys.clear();
    cursor = store.scan_metadata(cursor, [&](Key key, std::string_view, bool) { keys.emplace_back(key); });
    for (const OwnedKey& key : keys) {
      if (may_have_own_change(store.open(key), state)) older_.add(key);
    }
  } while (cursor != 0);
}

void UndeliveredKeys::take_data_of(std::string_view donor, uint64_t incarnation, const SiteState& state,
                                   SiteStore& store) {
  add_inherited(state, store);
  KeyFilter outdated(filter_bytes_);
  outdated.index();
  outdated.add(older_);
  outdated.add(newer_);
  // A donor that has joined another site since has only what that one had.
  const bool has_joined = state.standing_of(donor).incarnation != incarnation;
  for (const auto& [peer, missed] : missed_by_) {
    if (has_joined || peer == donor) outdated.add(missed);
  }
  older_ = std::move(outdated);
  newer_ = KeyFilter(filter_bytes_);
  newer_since_.reset();  // The donor's rounds have other numbers.
}

size_t UndeliveredKeys::bytes() const {
  size_t bytes = older_.bytes() + newer_.bytes();
  for (const auto& [peer, missed] : missed_by_) bytes += missed.bytes();
  return bytes;
}

}  // namespace holdfast::node::sites
