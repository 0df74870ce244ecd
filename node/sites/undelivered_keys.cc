#include "node/sites/undelivered_keys.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "node/sites/metadata.h"
#include "node/sites/site_environment.h"

namespace holdfast::node::sites {

namespace {

enum class Step : uint8_t { add_key, end_generation, replace, drop };

void put_step(std::string& to, Step step) { put_number(to, static_cast<uint64_t>(step)); }

size_t filter_bytes_for(const SiteOptions& options) {
  constexpr size_t kSmallest = 1024;
  return std::clamp(options.metadata_limit / 4, kSmallest, KeyFilter::kMostBytes);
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
    if (state.standing_of(peer).forgotten) missed_by_.emplace(peer, Missed{KeyFilter(filter_bytes_), false});
  }
}

void UndeliveredKeys::add_database(int db) {
  for (const uint64_t hash : KeyFilter::hashes_of_database(db)) add_hash(hash);
}

// In a long partition, most evicted keys were written in it. Adding their own hashes again does not fill a Bloom filter.
void UndeliveredKeys::add_eviction(Key key) {
  const uint64_t hash = KeyFilter::hash_of(key);
  const auto has_key = [&](const KeyFilter& filter) { return filter.is_indexed() && filter.may_contain_hash(hash); };
  const bool is_outdated = has_key(newer_) || has_key(older_) ||
                           std::ranges::any_of(missed_by_, [&](const auto& each) { return has_key(each.second.keys); });
  add_hash(is_outdated ? hash : KeyFilter::hash_of_eviction(hash));
}

void UndeliveredKeys::add_listing(int db, std::string_view pattern) {
  for (const uint64_t hash : KeyFilter::hashes_of_listing(db, pattern)) add_hash(hash);
}

void UndeliveredKeys::add_hash(uint64_t hash) {
  newer_.add_hash(hash);
  if (!shared_) return;
  put_step(update_, Step::add_key);
  put_word(update_, hash);
}

void UndeliveredKeys::poll(const SiteState& state, const SiteOptions& options, SiteStore& store) {
  std::vector<std::string> forgotten;  // or not yet known, which is the same to the rounds
  for (const std::string& peer : options.peers) {
    if (!state.standing_of(peer).is_member()) forgotten.push_back(peer);
  }
  if (forgotten.empty()) {
    stop_sharing();
  } else if (!copies_are_whole_) {
    add_inherited(state, store);
    share_all();
  }
  if (!newer_since_ || !state.exists()) newer_since_ = state.round;
  if (state.round < *newer_since_ + kRoundsUntilDelivered) return;
  end_generation(filter_bytes_for(options), forgotten);
  newer_since_ = state.round;
  if (!shared_) return;
  put_step(update_, Step::end_generation);
  put_number(update_, filter_bytes_);
  put_number(update_, forgotten.size());
  for (const std::string& peer : forgotten) put_string(update_, peer);
}

void UndeliveredKeys::end_generation(size_t filter_bytes, const std::vector<std::string>& forgotten) {
  filter_bytes_ = filter_bytes;
  std::erase_if(missed_by_, [&](const auto& each) { return std::ranges::count(forgotten, each.first) == 0; });
  for (const std::string& peer : forgotten)
    missed_by_.try_emplace(peer, Missed{KeyFilter(filter_bytes_)}).first->second.keys.add(older_);
  older_ = std::exchange(newer_, KeyFilter(filter_bytes_));
  newer_since_.reset();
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
      KeyStore& stored = store.open(key);
      const uint64_t hash = KeyFilter::hash_of(key);
      if (may_have_own_change(stored, state)) {
        older_.add_hash(hash);
      } else if (load_header(stored.header(), state.horizon()).is_evicted()) {
        older_.add_hash(KeyFilter::hash_of_eviction(hash));
      }
    }
  } while (cursor != 0);
}

bool UndeliveredKeys::take_data_of(std::string_view donor, uint64_t incarnation, const SiteState& state,
                                   SiteStore& store) {
  add_inherited(state, store);
  KeyFilter outdated(filter_bytes_);
  outdated.index();
  outdated.add(older_);
  outdated.add(newer_);
  // A donor that has joined another site since has only what that one had.
  const bool has_joined = state.standing_of(donor).incarnation != incarnation;
  bool is_complete = true;
  for (const auto& [peer, missed] : missed_by_) {
    if (!has_joined && peer != donor) continue;
    outdated.add(missed.keys);
    is_complete &= missed.is_complete;
  }
  older_ = std::move(outdated);
  newer_ = KeyFilter(filter_bytes_);
  newer_since_.reset();  // The donor's rounds have other numbers.
  share_again();
  return is_complete;
}

bool UndeliveredKeys::is_complete() const {
  return std::ranges::all_of(missed_by_, [](const auto& each) { return each.second.is_complete; });
}

size_t UndeliveredKeys::bytes() const {
  size_t bytes = older_.bytes() + newer_.bytes();
  for (const auto& [peer, missed] : missed_by_) bytes += missed.keys.bytes();
  return bytes;
}

// --- The replicas' copies.

void UndeliveredKeys::share_all() {
  shared_ = copies_are_whole_ = true;
  put_step(update_, Step::replace);
  put_number(update_, filter_bytes_);
  older_.put(update_);
  newer_.put(update_);
  put_number(update_, missed_by_.size());
  for (const auto& [peer, missed] : missed_by_) {
    put_string(update_, peer);
    missed.keys.put(update_);
    put_number(update_, missed.is_complete);
  }
}

UndeliveredKeys::UndeliveredKeys(Decoder& from)
    : filter_bytes_(from.up_to(KeyFilter::kMostBytes)),
      older_(KeyFilter::read(from)),
      newer_(KeyFilter::read(from)),
      inherits_(false),
      shared_(true) {
  for (uint64_t left = from.up_to(kMaxKnownSites); left > 0; --left) {
    std::string peer = read_site_name(from);
    missed_by_.emplace(std::move(peer), Missed{KeyFilter::read(from), from.flag()});
  }
}

void UndeliveredKeys::stop_sharing() {
  if (shared_) put_step(update_, Step::drop);
  shared_ = copies_are_whole_ = false;
}

void UndeliveredKeys::apply_update(std::string_view update, std::optional<UndeliveredKeys>& copy) {
  Decoder from(update);
  while (from.has_more()) {
    switch (static_cast<Step>(from.up_to(static_cast<uint64_t>(Step::drop)))) {
      case Step::add_key:
        if (const uint64_t hash = from.word(); copy) copy->newer_.add_hash(hash);
        break;
      case Step::end_generation: {
        const size_t filter_bytes = from.up_to(KeyFilter::kMostBytes);
        std::vector<std::string> forgotten(from.up_to(kMaxKnownSites));
        for (std::string& peer : forgotten) peer = read_site_name(from);
        if (copy) copy->end_generation(filter_bytes, forgotten);
        break;
      }
      case Step::replace:
        copy = UndeliveredKeys(from);
        break;
      case Step::drop:
        copy.reset();
        break;
    }
  }
  if (!from.ok()) copy.reset();
}

}  // namespace holdfast::node::sites
