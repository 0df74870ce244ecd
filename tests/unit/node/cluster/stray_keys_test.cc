#include "node/cluster/core/stray_keys.h"

#include "tests/unit/node/cluster/a_member.h"

namespace holdfast::cluster {
namespace {

class StrayKeys : public AMember {
 protected:
  // Starts with keys in slot 0, in slot 100, which is importing, and in `foreign` more slots of the other primary.
  Actions start_with_keys(size_t foreign) {
    const std::string saved =
        std::string(kMe) + " 127.0.0.1:7000@17000 myself,master - 0 0 1 connected 0-99 [100-<-" + std::string(kPeer) +
        "]\n" + std::string(kPeer) +
        " 127.0.0.1:7001@17001 master - 0 0 2 connected 100-199\nvars currentEpoch 5 lastVoteEpoch 4\n";
    core_ = std::move(Cluster::open(saved, options_, 1, around_).value());
    SlotSet keys_in;
    keys_in.add(0);
    for (unsigned slot = 100; slot <= 100 + foreign; ++slot) keys_in.add(slot);
    return core_->start(keys_in, around_);
  }
};

TEST_F(StrayKeys, InAFewSlotsAreImported) {
  const Actions actions = start_with_keys(kMostInterruptedSlots);
  EXPECT_TRUE(actions.lost_slots.empty());
  EXPECT_FALSE(actions.keep_data);
  EXPECT_EQ(core_->table().importing().size(), kMostInterruptedSlots + 1);
}

TEST_F(StrayKeys, InManySlotsAreKeptAndDeleted) {
  const Actions actions = start_with_keys(kMostInterruptedSlots + 1);
  EXPECT_EQ(actions.lost_slots.count(), kMostInterruptedSlots + 1);
  EXPECT_EQ(actions.lost_slots.next(0), 101U);
  EXPECT_TRUE(actions.keep_data);
  EXPECT_EQ(core_->table().importing().size(), 1U);
}

}  // namespace
}  // namespace holdfast::cluster
