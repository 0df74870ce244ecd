// Holds what the parts of the core need while they handle one event: the time, the settings, and the actions being
// built. It is passed along, so that no part has to reach for the members of another.
#pragma once

#include <string>
#include <string_view>

#include "common/base/random.h"
#include "sentinel/core/monitored/failover_recorder.h"
#include "sentinel/core/monitored/primaries.h"
#include "sentinel/model/actions.h"
#include "sentinel/model/host_names.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// Higher epochs from the network are ignored, so that adding to an epoch cannot overflow.
inline constexpr Epoch kMaxEpoch{uint64_t{1} << 62};

// Who this sentinel is, and what operators have set for it.
struct Setup {
  RunId run_id;
  bool encrypted = false;  // connections to nodes use TLS
  uint16_t listen_port = 0;
  std::string password;  // requirepass
  Globals globals;
  Timings timings;

  // What our connections are called at data nodes: "sentinel-01234567-cmd", as Redis's. CONFIG REWRITE relies on it.
  std::string client_name(std::string_view purpose) const {
    return "sentinel-" + std::string(run_id.view().substr(0, 8)) + "-" + std::string(purpose);
  }
  // What our connections are called at other sentinels. With the whole id, by which we know our own if we are asked by
  // ourselves: operators choose ids that differ in their last digit only.
  std::string name_at_peers() const { return client_name("cmd") + "-" + std::string(run_id.view().substr(8)); }
};

// State that outlives an event and belongs to no single part.
struct SharedState {
  Setup setup;
  SeededRandom random;
  HostNames names{};
  FailoverRecorder recorder{};
  Primaries primaries{};
  // The highest epoch that this sentinel has heard of, and for which primary and when it was raised.
  Epoch current_epoch{};
  uint32_t epoch_raised_for = 0;
  Instant epoch_raised_at = kLongAgo;

  // Return instances as they are announced to others: by name if announce-hostnames is set.
  Endpoint shown(const Endpoint& instance) const { return names.shown(instance, setup.globals); }
  std::vector<CandidateVerdict> shown(std::vector<CandidateVerdict> candidates) const;
  FailoverRecord shown(FailoverRecord record) const;
};

class Step {
 public:
  Step(SharedState& shared, Instant now)
      : now(now),
        setup(shared.setup),
        globals(shared.setup.globals),
        timings(shared.setup.timings),
        random(shared.random),
        names(shared.names),
        primaries(shared.primaries),
        shared_(shared) {}

  const Instant now;
  const Setup& setup;
  const Globals& globals;
  const Timings& timings;
  RandomSource& random;
  HostNames& names;
  Primaries& primaries;
  Actions actions;
  bool in_tilt = false;
  bool answer_holds_vote = false;  // the reply to this event contains a vote, so it must wait for the save

  // Convert the address of an instance from what others call it, and to what it is announced as.
  Endpoint known(const Endpoint& given) { return names.known(given, globals); }
  Endpoint known(const Endpoint& given, const Endpoint& reporter) { return as_meant_by(reporter, known(given)); }
  Endpoint shown(const Endpoint& instance) const { return shared_.shown(instance); }

  // The core looks at one primary, or one peer, at a time. begin_look() resets what due() and look_again() have noted.
  void begin_look() {
    next_due_ = kNever;
    looks_again_ = false;
  }
  // Returns whether `when` has come. If not, notes it for next_due().
  bool due(Instant when);
  Instant next_due() const { return next_due_; }
  void look_again() { looks_again_ = true; }
  bool looks_again() const { return looks_again_; }

  // Schedules a look at the primary before the event ends.
  void touch(MonitoredPrimary& primary) { primaries.look_at(primary, now); }

  // save(): something has changed that must survive a restart. save_soon(): something was discovered that would be
  // found again.
  void save() { must_save_ = true; }
  void save_soon() { found_something_ = true; }
  bool must_save() const { return must_save_; }
  bool found_something() const { return found_something_; }

  Epoch current_epoch() const { return shared_.current_epoch; }
  // Returns when the current epoch was raised for another primary than this one; kLongAgo if it was raised for this
  // one.
  Instant epoch_raised_for_another(const MonitoredPrimary& primary) const;
  // Makes `seen` the current epoch if it is higher.
  void hear_epoch(Epoch seen, const MonitoredPrimary& heard_with);

  // Report an event. `text` is appended to the description of the instance.
  void notify(Event event, const MonitoredPrimary& primary, std::string text = {});
  void notify(Event event, const MonitoredPrimary& primary, const Node& node, std::string text = {});
  void notify(Event event, const MonitoredPrimary& primary, const Peer& peer, std::string text = {});
  // Reports an event whose payload has another form. `primary` is null if it concerns the sentinel as a whole.
  void notify_bare(Event event, std::string payload, const MonitoredPrimary* primary = nullptr);
  // Has the driver keep how far the group's data has come.
  void keep_data(const MonitoredPrimary& primary);
  // Records that `to` is about to become the primary, by this sentinel's failover or another's.
  void record_switch(const MonitoredPrimary& primary, const Endpoint& to, bool by_us);

 private:
  void tell(Event event, const MonitoredPrimary& primary, std::string payload);

  SharedState& shared_;
  Instant next_due_ = kNever;
  bool looks_again_ = false;
  bool must_save_ = false;
  bool found_something_ = false;
};

}  // namespace holdfast::sentinel
