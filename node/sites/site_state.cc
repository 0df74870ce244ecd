#include "node/sites/site_state.h"

#include <algorithm>

namespace holdfast::node::sites {

namespace {

enum StateFlags : uint8_t { kUnshared = 1, kHasTermEnds = 2, kHasVersion2 = 4, kStateFlags = 7 };

// Flushes are stored among the received writes, with this in the upper half of the writer ID. A replica or a rollback with
// 0.6.0 can then load the state, and keeps them. The lower half has the database and whether the flush is applied.
constexpr uint64_t kFlushWriter = 0x464c5348;

void put_received(std::string& to, const Received& received) {
  put_word(to, received.writer);
  put_number(to, received.time);
  put_number(to, received.round);
}

void read_received(Decoder& from, SiteState& state) {
  const Received received{from.word(), from.up_to(state.clock.latest()), from.round()};
  if (received.writer >> 32 != kFlushWriter) return state.received.push_back(received);
  const auto db = static_cast<int>(static_cast<uint32_t>(received.writer) >> 1);
  state.flushes[db] = {received.time, received.round, (received.writer & 1) != 0};
}

}  // namespace

bool is_valid_site_name(std::string_view name) {
  const auto is_allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' || c == '-' ||
           c == '_';
  };
  return !name.empty() && name.size() <= 64 && std::ranges::all_of(name, is_allowed);
}

Round SiteState::horizon() const { return highest_round - kRoundsKept; }

uint64_t SiteState::oldest_protocol() const {
  return flushes.empty() ? kOldestProtocolVersion : kFirstVersionWithFlushes;
}

bool SiteState::has_unapplied_flush() const {
  return std::ranges::any_of(flushes, [](const auto& each) { return !each.second.is_applied; });
}

void SiteState::drop_old_flushes() {
  std::erase_if(flushes, [this](const auto& each) { return !is_recent(each.second.round); });
}

// Every write arrives within three rounds. But if some sites have pruned it, the others can pass it on much later. It must
// then leave alone the concurrent values that have settled meanwhile.
bool SiteState::is_recent(Round written_in) const {
  constexpr Round kRecentRounds = 5;
  return written_in > highest_round - kRecentRounds;
}

bool SiteState::has_received(WriterId writer, HybridTime time) const {
  for (const Received& each : received) {
    if (each.writer == writer) return time <= each.time;
  }
  return false;
}

bool SiteState::has_received_later(HybridTime time) const {
  return std::ranges::any_of(received, [&](const Received& each) { return each.time > time; });
}

Report SiteState::report_of(std::string_view site) const {
  const auto found = reports.find(site);
  return found == reports.end() ? Report() : found->second;
}

Result<SiteState> adopt_state(SiteState donor, std::string_view name) {
  const Standing own = donor.standing_of(name);
  if (!own.is_member() || donor.name == name) {
    return fail("the snapshot is not from a peer that lists site {} as a member", name);
  }
  // The donor may not have published its last report, so the receiver must not relay it.
  donor.reports[donor.name] = Report{donor.standing_of(donor.name)};
  donor.name = name;
  donor.advanced_in = {};
  donor.unshared = false;
  return donor;
}

void put_version_2_until(std::string& to, Round highest_round) { put_number(to, highest_round + 4 * kRoundsKept); }

void put_term(std::string& to, const Term& term) {
  put_number(to, term.time);
  put_word(to, term.writer);
}

void put_standing(std::string& to, const Standing& standing) {
  put_number(to, standing.incarnation);
  put_number(to, standing.forgotten);
  put_term(to, standing.term);
}

void put_reports(std::string& to, const Reports& reports) {
  put_number(to, reports.size());
  for (const auto& [site, report] : reports) {
    put_string(to, site);
    put_standing(to, report.standing);
    put_number(to, report.number);
    put_number(to, report.round);
    put_word(to, report.view);
    put_number(to, report.types);
  }
}

void put_state(std::string& to, const SiteState& state) {
  put_word(to, state.dataset);
  if (!state.exists()) return;
  put_string(to, state.name);
  put_reports(to, state.reports);
  put_number(to, state.round);
  put_number(to, state.highest_round - state.round);
  put_number(to, state.clock.latest());
  put_number(to, state.starts.size());
  for (const RoundStart& start : state.starts) {
    put_number(to, start.time);
    put_word(to, start.view);
  }
  put_number(to, state.reported_views.size());
  for (const ReportedView& reported : state.reported_views) {
    put_word(to, reported.view);
    put_number(to, reported.last_round);
  }
  put_number(to, state.settled_time);
  put_term(to, state.advanced_in);
  put_number(to, (state.unshared ? kUnshared : 0) | (state.term_ends.empty() ? 0 : kHasTermEnds) | kHasVersion2);
  state.term_ends.put(to);
  put_number(to, kMergeVersion);
  put_version_2_until(to, state.highest_round);
  put_number(to, state.received.size() + state.flushes.size());
  for (const Received& received : state.received) put_received(to, received);
  for (const auto& [db, flush] : state.flushes)
    put_received(to, {kFlushWriter << 32 | static_cast<uint64_t>(db) << 1 | (flush.is_applied ? 1U : 0U), flush.time,
                      flush.round});
}

std::string read_site_name(Decoder& from) {
  const std::string_view name = from.string();
  from.require(is_valid_site_name(name));
  return from.ok() ? std::string(name) : std::string();
}

Term read_term(Decoder& from) { return {from.number(), from.word()}; }

Standing read_standing(Decoder& from) { return {from.number(), from.flag(), read_term(from)}; }

Reports read_reports(Decoder& from) {
  Reports reports;
  for (uint64_t left = from.up_to(kMaxKnownSites); left > 0 && from.ok(); --left) {
    std::string site = read_site_name(from);
    const Report report{read_standing(from), from.number(), from.round(), from.word(), from.number()};
    from.require(report.standing.incarnation != 0 && reports.emplace(std::move(site), report).second);
  }
  return reports;
}

SiteState read_state(Decoder& from) {
  SiteState state{from.word()};
  if (!state.exists()) return state;
  state.name = read_site_name(from);
  state.reports = read_reports(from);
  state.round = static_cast<Round>(from.up_to(kLargestCount));
  state.highest_round = state.round + static_cast<Round>(from.up_to(kRoundsKept - 1));
  state.clock.observe(from.up_to(kLargestCount));
  state.starts.resize(from.up_to(kRoundsKept));
  for (RoundStart& start : state.starts) start = {from.up_to(state.clock.latest()), from.word()};
  state.reported_views.resize(from.up_to(kMaxReportedViews));
  for (ReportedView& reported : state.reported_views) reported = {from.word(), from.round()};
  state.settled_time = from.up_to(state.clock.latest());
  state.advanced_in = read_term(from);
  const uint64_t flags = from.up_to(kStateFlags);
  state.unshared = (flags & kUnshared) != 0;
  if (flags & kHasTermEnds) state.term_ends = TermEnds::read(from);
  if (flags & kHasVersion2) {
    from.up_to(kMergeVersion);
    from.round();  // Only 0.6.0 needs the version and this round.
    for (uint64_t left = from.number(); left > 0 && from.ok(); --left) read_received(from, state);
    from.require(state.received.size() <= kMaxReceived);
    state.drop_old_flushes();
  }
  from.require(state.round > 0 && state.reports.contains(state.name) && !state.standing_of(state.name).forgotten);
  return state;
}

}  // namespace holdfast::node::sites
