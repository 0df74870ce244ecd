// The site state apart from the keys' metadata. It is part of the dataset, so replicas and files have it too.
#pragma once

#include <compare>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "node/sites/encoding.h"
#include "node/sites/stamp.h"
#include "node/sites/term_ends.h"

namespace holdfast::node::sites {

inline constexpr uint64_t kOldestProtocolVersion = 2;
inline constexpr uint64_t kFirstVersionWithFlushes = 3, kFirstVersionWithConfirmations = 3;
// These are in Report::types. A site of 0.6.0 returns to merge version 1 if a member does not report the first.
inline constexpr uint64_t kReportsVersion2 = uint64_t{1} << 8, kReportsFlushes = uint64_t{1} << 9;
// In merge version 1, every put and DEL replaces whatever is earlier by the clock. In version 2, they name what they have
// seen. Stored files and sites of 0.6.0 can still have metadata of version 1, so both are merged, in any mixture.
inline constexpr uint64_t kMergeVersion = 2;
inline constexpr size_t kMaxMembers = 5;
inline constexpr size_t kMaxKnownSites = 256;  // including the forgotten ones
inline constexpr size_t kMaxReportedViews = 64;

// A name has 1 to 64 letters, digits, dots, hyphens and underscores.
bool is_valid_site_name(std::string_view name);

// Orders the primaries of one site.
struct Term {
  HybridTime time = 0;
  WriterId writer = 0;
  auto operator<=>(const Term&) const = default;
};

// A site's membership and its primary. A greater standing replaces a lesser one.
struct Standing {
  uint64_t incarnation = 0;  // 0 for an unknown site
  bool forgotten = false;
  Term term;  // zero for a newcomer, until it has completed its first sync and linked

  bool is_member() const { return incarnation != 0 && !forgotten; }
  bool is_member_as(uint64_t wanted) const { return incarnation == wanted && !forgotten; }
  bool is_newcomer() const { return is_member() && term == Term(); }
  auto operator<=>(const Standing&) const = default;
};

// A hash of the standings of the forgotten sites, and of the primaries whose reports a site has.
using View = uint64_t;

struct Report {
  Standing standing;
  uint64_t number = 0;  // 0 if the primary is known, but none of its reports
  Round round = 0;
  View view = 0;
  // The cell types that the site can merge. Unknown bits are stored and relayed, so that a release with a new type can
  // refuse it until all members report it.
  uint64_t types = 0;
  auto operator<=>(const Report&) const = default;
};
using Reports = std::map<std::string, Report, std::less<>>;

struct RoundStart {
  HybridTime time = 0;
  View view = 0;  // the one that all members had reported
  bool operator==(const RoundStart&) const = default;
};

struct ReportedView {
  View view = 0;
  Round last_round = 0;
  bool operator==(const ReportedView&) const = default;
};

// A site has merged all of one writer's puts and increments up to a time.
struct Received {
  WriterId writer = 0;
  HybridTime time = 0;
  Round round = 0;  // in which this was noted
  bool operator==(const Received&) const = default;
};
inline constexpr size_t kMaxReceived = 256;

// A FLUSHDB, which stands for a clear of each key of its database. See site_flush.cc.
struct Flush {
  HybridTime time = 0;
  Round round = 0;
  bool is_applied = false;  // to all keys at this site
  auto operator<=>(const Flush&) const = default;
};
using Flushes = std::map<int, Flush>;  // the latest one of each database

struct SiteState {
  uint64_t dataset = 0;  // 0 if the node has no site state
  std::string name;
  Reports reports;  // including this site's, which may be unpublished
  Round round = 0;
  Round highest_round = 0;  // that any site is known to have reached
  HybridClock clock;
  std::vector<RoundStart> starts;            // of the unsettled rounds, ending with the current one
  std::vector<ReportedView> reported_views;  // by this site in those rounds
  HybridTime settled_time = 0;               // Every write from before this time has arrived.
  Term advanced_in;                          // the last term in which this site began a round
  bool unshared = false;                     // Writes were accepted on data that may be stale.
  TermEnds term_ends;
  // A put or increment that is listed here, but has no metadata, has been removed and pruned. See pruning.h.
  std::vector<Received> received;
  Flushes flushes;  // only recent ones

  bool exists() const { return dataset != 0; }
  Round horizon() const;
  // Returns the oldest version of the protocol that can carry this dataset's metadata.
  uint64_t oldest_protocol() const;
  bool has_unapplied_flush() const;
  void drop_old_flushes();
  // Returns whether a clear or put of this round can be new here, and still remove a value.
  bool is_recent(Round written_in) const;
  bool has_received(WriterId writer, HybridTime time) const;
  bool has_received_later(HybridTime time) const;  // from any writer
  // Returns an empty report for an unknown site.
  Report report_of(std::string_view site) const;
  Standing standing_of(std::string_view site) const { return report_of(site).standing; }
  bool operator==(const SiteState&) const = default;
};

// Turns the state in a donor's snapshot into the state of the site that has received it.
Result<SiteState> adopt_state(SiteState donor, std::string_view name);

// Tells 0.6.0 that there may be metadata of merge version 2 for as many rounds as it allows.
void put_version_2_until(std::string& to, Round highest_round);
void put_term(std::string& to, const Term& term);
void put_standing(std::string& to, const Standing& standing);
void put_reports(std::string& to, const Reports& reports);
void put_state(std::string& to, const SiteState& state);
std::string read_site_name(Decoder& from);
Term read_term(Decoder& from);
Standing read_standing(Decoder& from);
Reports read_reports(Decoder& from);
SiteState read_state(Decoder& from);

}  // namespace holdfast::node::sites
