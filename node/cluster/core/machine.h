// The implementation of Cluster: passes each event through the parts of the core.
//
// It is level-triggered, as the sentinel's core is: an event updates what is known, and a look then does what the state
// requires, until there is nothing left to do. So no event can be missed, and a timer is merely the next moment at which a
// look may find something new.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "node/cluster/core/nodes_file.h"
#include "node/cluster/core/step.h"

namespace holdfast::cluster {

class Machine {
 public:
  Machine(const SavedNodes& saved, const Options& options, uint64_t seed, const Surroundings& around);

  // Runs an event: `change` processes it.
  template <class Change>
  Actions event(const Surroundings& around, Change&& change) {
    Step step(shared_, around);
    begin(step);
    change(step);
    return finish(step);
  }
  Instant next_deadline() const { return next_deadline_; }
  Instant last_event() const { return last_event_; }

  void start(Step& step, const SlotSet& keys_in, const Restart& restart);
  void promoted(Step& step, const SlotSet& keys_in);
  void copy_open_slots(const SlotStates& states, Instant now);
  void key_migrated(unsigned slot, Instant now);
  void accepted(Step& step, LinkId link, std::string_view peer_ip, std::string_view local_ip);
  void link_up(Step& step, LinkId link, std::string_view local_ip);
  void link_down(Step& step, LinkId link, LinkEnd how);
  void heard(LinkId link, Instant now);
  void received(Step& step, LinkId link, const Message& message);
  void persist_failed(Step& step, bool binding);
  void publish(Step& step, const Publication& publication, bool to_shard);
  void configure(const Options& options);
  std::optional<std::string> unsaved_state(const Surroundings& around) const;
  std::optional<FollowPrimary> primary_to_follow() const;
  Result<> check_invariants() const;

  Shared& shared() { return shared_; }
  const Shared& shared() const { return shared_; }

 private:
  void import_foreign(Step& step, const SlotSet& keys_in);
  void begin(Step& step);
  void note_offset(Step& step);
  Actions finish(Step& step);
  void look(Step& step);
  void watch_data(Step& step);
  void plan_save(Step& step);
  void send_after_save(Actions& actions);
  void end_unsaved_links(Step& step);
  std::string saved_text(const Surroundings& around) const;
  void set_role(Step& step);
  void hear_dialect(Link& link, const Message& message);
  void hear_member(Step& step, LinkId link, Member& sender, const Message& message);

  Shared shared_;
  Instant next_deadline_ = kNever;
  Instant last_event_;

  bool unsaved_ = false;                  // a vote, an epoch or slots are not on disk
  std::optional<Instant> finds_at_;       // when to save what is less urgent
  std::optional<Instant> retry_at_;       // the last save failed
  std::vector<LinkId> links_after_save_;  // on which the last event sends if its save goes well
  Instant next_complaint_;
  std::optional<RoleChange> role_;        // as ordered last
  std::optional<Instant> paused_until_;   // likewise
  mutable uint64_t checked_version_ = 0;  // of the table, when check_invariants() last examined its slots
};

}  // namespace holdfast::cluster
