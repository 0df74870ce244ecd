// A node that has been a member of a group, and the sources that it may meet.
#pragma once

#include "tests/unit/node/role/role_fixture.h"

namespace holdfast::node {

inline const RunId kGroup = id_of('6'), kOtherGroup = id_of('7'), kNewBranch = id_of('b');

class MembershipTest : public RoleMachineTest {
 protected:
  MembershipTest() { env_.keys = true; }
  static MemberState member(bool primary, MemberState::End end = MemberState::End::running) {
    MemberState state{.group = kGroup,
                      .name = "group",
                      .epoch = 4,
                      .members = {kThisNode, kPeer},
                      .history = {{{kSavedId}}, kSavedOffset, kSavedOffset},
                      .primary = primary,
                      .end = end,
                      .followed = {kPeer}};
    if (primary) state.replicas = {{kPeer}};
    return state;
  }
  void restart_as_replica(const Endpoint& primary = kPeer) {
    leave_state(member(false));
    start(primary);
    load();
    env_.primary_link.state = LinkState::connect;
  }
  void load_planted() {
    role_.restore({kSavedId, 10, 0});
    role_.loaded(true, DataOrigin::planted);
  }
  // A primary whose branch forks from the saved one at this offset.
  static Source source_at(int64_t fork, const std::optional<RunId>& group = kGroup) {
    return {Identity{.run = id_of('9'), .group = group, .history = {{{kSavedId}, {kNewBranch, fork, 0}}, 500, 500}}};
  }
  static Source wiped() { return {Identity{.run = id_of('9'), .history = {{{kNewBranch}}}}}; }
  bool accepts(const Source& source) { return role_.source_judge().accepts(source); }
  std::string order_group(const RunId& group, uint64_t epoch, const RunId& branch, std::string_view name = "group") {
    return order(fmt::format("GROUP {} {} {} {} 10.0.0.1:6379,::1:7000", group.view(), epoch, branch.view(), name));
  }
  void sync_from(const Source& source) {
    ASSERT_TRUE(accepts(source));
    stream_.forget_history();
    stream_.adopt({kNewBranch, 500});
    role_.source_judge().linked();
  }
};

}  // namespace holdfast::node
