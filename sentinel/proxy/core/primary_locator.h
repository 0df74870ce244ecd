// Decides from the sentinels' reports which node is the primary, and which sentinels to ask. Pure.
//
// It follows the highest config epoch. It goes back to a lower one only if a majority of the sentinels names it, as after
// they have lost their state. While no sentinel answers, the last primary stays.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

class Fields;

class PrimaryLocator {
 public:
  static constexpr size_t kMaxLearned = 32;
  // The other sentinels need a few seconds to hear of a failover whose leader has died.
  static constexpr Seconds kPatience{5};
  static constexpr Seconds kForgetAfter{60};  // a learned sentinel that nobody lists any more

  struct Report {
    std::string id;  // of the sentinel
    uint64_t epoch = 0;
    std::optional<Endpoint> primary;              // empty: the group has none yet
    std::map<Endpoint, std::string> others = {};  // the other sentinels that it knows, with their IDs
    bool primary_down = false;
  };

  explicit PrimaryLocator(const std::vector<Endpoint>& configured);

  // Returns whether the primary has changed.
  bool heard(const Endpoint& sentinel, Report report, Instant now);
  void lost(const Endpoint& sentinel);  // its last report no longer counts

  const std::optional<Endpoint>& primary() const { return primary_; }
  uint64_t epoch() const { return epoch_; }
  std::vector<Endpoint> sentinels() const;  // to be asked
  size_t sentinels_up() const { return reports().size(); }
  // Returns whether a majority of the sentinels responds and has no working primary, which rules out a cut-off proxy.
  bool confirms_outage() const;

  void describe(Fields& field);  // see saved_state.cc

 private:
  struct Sentinel {
    bool configured = false;
    std::string listed_id;  // of a learned one: another process may get its address
    Instant listed;
    std::optional<Report> report;

    void describe(Fields& field);
  };
  std::map<std::string, const Report*> reports() const;  // by ID, because a sentinel may have several addresses
  size_t group_size() const;
  void learn(const Report& report, Instant now);
  bool decide(Instant now);

  std::map<Endpoint, Sentinel> sentinels_;
  std::optional<Endpoint> primary_;
  uint64_t epoch_ = 0;
  std::optional<Instant> outdated_since_;  // no sentinel has reported the current epoch since then
};

}  // namespace holdfast::sentinel::proxy
