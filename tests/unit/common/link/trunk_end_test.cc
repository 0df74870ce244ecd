#include "common/link/trunk_end.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <array>
#include <deque>
#include <memory>
#include <utility>

#include "common/base/random.h"
#include "common/link/encoding.h"

namespace holdfast::link {
namespace {

using ::testing::HasSubstr;
using SegmentKind = TrunkEnd::Kind;
using TrunkSide = TrunkEnd::Side;

constexpr size_t kFirstWindow = TrunkEnd::kInitialWindow, kMegabyte = 1024 * 1024;

std::string segment_head(SegmentKind kind, uint64_t channel, uint64_t value = 0) {
  std::string text;
  put_number(text, channel << 3 | std::to_underlying(kind));
  put_number(text, value);
  return text;
}

std::string data_segment(uint64_t channel, size_t bytes) {
  return segment_head(SegmentKind::data, channel, bytes) + std::string(bytes, 'x');
}

// Like a driver, it tries to write again only when the end says that it may.
struct ChannelUser final : TrunkEnd::Listener {
  void readable() override { has_input = true; }
  void writable() override { may_write = true; }
  bool may_buffer_more() const override { return logged_in; }

  void attach(TrunkEnd::Channel& to) { (channel = &to)->listener = this; }

  void write(TrunkEnd& end) {
    while (may_write && !unsent.empty() && !channel->is_reset()) {
      const size_t count = end.begin_data(*channel, unsent.size());
      end.add_data(std::string_view(unsent).substr(0, count));
      unsent.erase(0, count);
      may_write = count > 0;
    }
  }

  void read(TrunkEnd& end, size_t limit = SIZE_MAX) {
    if (!has_input || !reads) return;
    std::string bytes(std::min(limit, channel->unread_bytes()), '\0');
    received.append(bytes, 0, end.read(*channel, bytes));
    has_input = channel->unread_bytes() > 0;
  }

  TrunkEnd::Channel* channel = nullptr;
  std::string unsent, received;
  bool has_input = true, may_write = true, reads = true, logged_in = true;
};

// Two ends, and the users of their channels in the order of opening.
struct TrunkPair {
  struct Half {
    explicit Half(TrunkSide its_side) : side(its_side), end(std::make_unique<TrunkEnd>(its_side, budget)) {}

    void work() {
      for (ChannelUser& user : users) {
        if (user.channel == nullptr) continue;
        user.read(*end);
        user.write(*end);
      }
    }

    // Replaces the end with a restored copy.
    void reload() {
      const std::string saved = end->save();
      std::vector<TrunkEnd::ChannelId> ids;
      for (const ChannelUser& user : users) ids.push_back(user.channel == nullptr ? 0 : user.channel->id());
      end = std::make_unique<TrunkEnd>(side, budget);
      ASSERT_TRUE(end->restore(saved));
      for (size_t i = 0; i < users.size(); ++i) {
        if (ids[i] != 0) users[i].attach(*end->find(ids[i]));
        users[i].may_write = users[i].has_input = true;
      }
    }

    const TrunkSide side;
    WindowBudget budget{.limit = 64 * kMegabyte};
    std::unique_ptr<TrunkEnd> end;
    std::deque<ChannelUser> users;
  };

  // Returns whether anything was sent or remains to be done.
  static bool deliver(Half& from, Half& to, size_t limit = SIZE_MAX) {
    const std::string bytes(from.end->must_send() ? from.end->output().substr(0, limit) : "");
    from.end->sent(bytes.size());
    const auto taken = to.end->receive(bytes);
    EXPECT_TRUE(taken) << taken.error().text;
    while (TrunkEnd::Channel* channel = to.end->accept()) to.users.emplace_back().attach(*channel);
    return from.end->give_turns() || !bytes.empty();
  }

  void open(size_t count) {
    for (; count > 0; --count) proxy.users.emplace_back().attach(proxy.end->open());
    deliver(proxy, node);
  }

  bool round() {
    proxy.work();
    const bool sent = deliver(proxy, node);
    node.work();
    return deliver(node, proxy) || sent;
  }

  void settle() {
    for (int quiet = 0; quiet < 2 && !::testing::Test::HasFailure();) quiet = round() ? 0 : quiet + 1;
  }

  Half proxy{TrunkSide::proxy}, node{TrunkSide::node};
};

TEST(TrunkEnd, ANewChannelCarriesDataWithoutARoundTrip) {
  TrunkPair trunk;
  ChannelUser& user = trunk.proxy.users.emplace_back();
  user.attach(trunk.proxy.end->open());
  user.unsent = "PING";
  user.write(*trunk.proxy.end);
  EXPECT_EQ(trunk.proxy.end->output(), std::string("\x09\x00\x08\x04PING", 8));
  TrunkPair::deliver(trunk.proxy, trunk.node);
  trunk.node.work();
  EXPECT_EQ(trunk.node.users.at(0).received, "PING");
}

TEST(TrunkEnd, AChannelThatIsNotReadHoldsOneWindowAndStopsNoOther) {
  TrunkPair trunk;
  trunk.open(2);
  trunk.proxy.users[0].reads = false;
  for (ChannelUser& user : trunk.node.users) user.unsent.assign(4 * kMegabyte, 'v');
  trunk.settle();
  EXPECT_EQ(trunk.proxy.users[1].received.size(), 4 * kMegabyte);
  EXPECT_LE(trunk.proxy.users[0].channel->unread_bytes(), TrunkEnd::kMaxWindow);
  trunk.proxy.users[0].reads = true;
  trunk.settle();
  EXPECT_EQ(trunk.proxy.users[0].received.size(), 4 * kMegabyte);
}

TEST(TrunkEnd, ASmallOutputWaitsBehindAtMostTwoSlices) {
  TrunkPair trunk;
  trunk.open(21);
  for (size_t i = 1; i <= 20; ++i) trunk.node.users[i].unsent.assign(2 * kMegabyte, 'v');
  for (int i = 0; i < 100; ++i) {
    trunk.node.work();
    trunk.node.users[0].unsent = "+";
    trunk.node.users[0].write(*trunk.node.end);
    EXPECT_LE(trunk.node.end->output().size(), 2 * TrunkEnd::kSlice + 1000);
    trunk.round();
  }
  trunk.proxy.work();
  EXPECT_EQ(trunk.proxy.users[0].received.size(), 100U);
  for (size_t i = 1; i <= 20; ++i) EXPECT_GE(trunk.proxy.users[i].received.size(), 2 * TrunkEnd::kSlice) << i;
}

TEST(TrunkEnd, WindowsGrowWithinTheBudgetAndShrinkWhenIdle) {
  TrunkPair trunk;
  trunk.node.budget.limit = kMegabyte;
  trunk.open(8);
  for (ChannelUser& user : trunk.proxy.users) user.unsent.assign(kMegabyte, 'v');
  trunk.settle();
  for (const ChannelUser& user : trunk.node.users) EXPECT_EQ(user.received.size(), kMegabyte);
  EXPECT_GT(trunk.node.budget.used, kMegabyte / 2);
  EXPECT_LE(trunk.node.budget.used, kMegabyte);
  for (int i = 0; i < 2; ++i) trunk.proxy.end->tend();
  trunk.settle();
  EXPECT_EQ(trunk.node.budget.used, 0U);
}

TEST(TrunkEnd, TheWindowOfAClientThatHasNotLoggedInDoesNotGrow) {
  TrunkPair trunk;
  trunk.open(1);
  trunk.node.users[0].logged_in = false;
  trunk.proxy.users[0].unsent.assign(kMegabyte, 'v');
  trunk.settle();
  EXPECT_EQ(trunk.node.users[0].received.size(), kMegabyte);
  EXPECT_EQ(trunk.node.budget.used, 0U);
}

TEST(TrunkEnd, ACreditForSmallRequestsNeedsNoPacketOfItsOwn) {
  TrunkPair trunk;
  trunk.open(1);
  trunk.proxy.users[0].unsent.assign(kFirstWindow / 2, 'v');
  trunk.settle();
  EXPECT_FALSE(trunk.node.end->output().empty());
  EXPECT_FALSE(trunk.node.end->must_send());
}

TEST(TrunkEnd, WhatWasWrittenBeforeACloseStillArrives) {
  TrunkPair trunk;
  trunk.open(1);
  ChannelUser &closing = trunk.node.users[0], &other = trunk.proxy.users[0];
  closing.unsent = "-ERR bye";
  closing.write(*trunk.node.end);
  trunk.node.end->close(*std::exchange(closing.channel, nullptr));
  other.unsent = "too late";
  trunk.settle();
  EXPECT_EQ(other.received, "-ERR bye");
  EXPECT_TRUE(other.channel->is_reset());
  EXPECT_EQ(trunk.node.end->channel_count(), 0U);
}

TEST(TrunkEnd, NamesEachViolationOfTheProtocol) {
  const std::pair<std::string, const char*> cases[] = {
      {std::string(16, '\xff'), "invalid head"},
      {segment_head(SegmentKind{7}, 1), "unknown kind"},
      {segment_head(SegmentKind::open, 1), "out of order"},
      {segment_head(SegmentKind::open, 3), "out of order"},
      {data_segment(0, 1), "never opened"},
      {data_segment(2, 1), "never opened"},
      {segment_head(SegmentKind::data, 1, TrunkEnd::kSlice + 1), "longer than"},
      {data_segment(1, kFirstWindow) + data_segment(1, 1), "exceeds the window"},
      {segment_head(SegmentKind::end, 1) + data_segment(1, 1), "follows the end"},
      {segment_head(SegmentKind::reset, 1) + data_segment(1, 1), "follows the reset"},
      {segment_head(SegmentKind::credit, 1, TrunkEnd::kMaxWindow), "exceeds the largest window"},
      {segment_head(SegmentKind::refund, 1, kFirstWindow + 1), "refund exceeds"},
  };
  for (const auto& [bytes, reason] : cases) {
    WindowBudget budget;
    TrunkEnd end(TrunkSide::node, budget);
    const auto taken = end.receive(segment_head(SegmentKind::open, 1) + bytes);
    ASSERT_FALSE(taken) << reason;
    EXPECT_THAT(taken.error().text, HasSubstr(reason));
  }
  WindowBudget budget;
  EXPECT_FALSE(TrunkEnd(TrunkSide::proxy, budget).receive(segment_head(SegmentKind::open, 1)));
}

TEST(TrunkEnd, LimitsItsChannels) {
  WindowBudget budget;
  TrunkEnd end(TrunkSide::node, budget);
  for (uint64_t id = 1; id <= TrunkEnd::kMaxAccepted; ++id)
    ASSERT_TRUE(end.receive(segment_head(SegmentKind::open, id)));
  EXPECT_FALSE(end.receive(segment_head(SegmentKind::open, TrunkEnd::kMaxAccepted + 1)));
}

TEST(TrunkEnd, LimitsItsOutputToAPeerThatDoesNotRead) {
  WindowBudget budget;
  TrunkEnd end(TrunkSide::node, budget);
  for (uint64_t id = 1; end.receive(segment_head(SegmentKind::open, id)); ++id) {
    end.close(*end.accept());
    ASSERT_LE(end.output().size(), TrunkEnd::kMaxBacklog + 100);
  }
}

// Random writes, partial reads and deliveries, closes, reloads and idle periods, under a small or a large budget.
class RandomTrunk {
 public:
  explicit RandomTrunk(uint64_t seed) : random_(seed) {
    for (TrunkPair::Half* half : halves_) half->budget.limit = random_.below(4) * 300'000;
    trunk_.open(kChannels);
  }

  void step() {
    const size_t side = random_.below(2), number = random_.below(kChannels);
    TrunkPair::Half& half = *halves_[side];
    ChannelUser& user = half.users[number];
    const uint64_t action = random_.below(400);
    if (action < 150) return void(TrunkPair::deliver(half, *halves_[1 - side], any_size()));
    if (action < 160) return half.end->tend();
    if (action < 165) return half.reload();
    if (user.channel == nullptr) return;
    if (action == 165) return half.end->close(*std::exchange(user.channel, nullptr));
    if (action < 280) return user.read(*half.end, any_size());
    if (action < 310) add_output(user, written_[side][number]);
    user.write(*half.end);
    EXPECT_LE(half.budget.used, half.budget.limit);
    EXPECT_LE(user.channel->unread_bytes(), kFirstWindow + half.budget.used);
  }

  void finish() {
    trunk_.settle();
    for (size_t side = 0; side < 2; ++side) {
      for (size_t number = 0; number < kChannels; ++number) {
        const ChannelUser &writer = halves_[side]->users[number], &reader = halves_[1 - side]->users[number];
        EXPECT_TRUE(written_[side][number].starts_with(reader.received));
        if (reader.channel == nullptr) continue;
        EXPECT_EQ(reader.received.size() + writer.unsent.size(), written_[side][number].size());
        EXPECT_TRUE(writer.channel == nullptr ? reader.channel->is_reset() : writer.unsent.empty());
      }
    }
    for (TrunkPair::Half* half : halves_) {
      half->end.reset();
      EXPECT_EQ(half->budget.used, 0U);
    }
  }

 private:
  static constexpr size_t kChannels = 5;

  size_t any_size() { return 1 + random_.below(uint64_t{2} << random_.below(19)); }

  void add_output(ChannelUser& user, std::string& written) {
    const std::string text(any_size(), static_cast<char>(random_.below(256)));
    user.unsent += text;
    written += text;
  }

  SeededRandom random_;
  TrunkPair trunk_;
  const std::array<TrunkPair::Half*, 2> halves_{&trunk_.proxy, &trunk_.node};
  std::array<std::array<std::string, kChannels>, 2> written_;
};

TEST(TrunkEnd, ASavedStateWithACompleteHeadIsInvalid) {
  using namespace std::string_view_literals;
  WindowBudget budget;
  EXPECT_TRUE(TrunkEnd(TrunkEnd::Side::proxy, budget).restore("\x08\x01\x08\0\0\0"sv));
  EXPECT_FALSE(TrunkEnd(TrunkEnd::Side::proxy, budget).restore("\x08\x03\x08\x01x\0\0\0"sv));
}

TEST(TrunkEnd, EveryByteArrivesOnceAndInOrderAndNoWriterIsForgotten) {
  for (uint64_t seed = 1; seed <= 300 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RandomTrunk trunk(seed);
    for (int i = 0; i < 1500; ++i) trunk.step();
    trunk.finish();
  }
}

}  // namespace
}  // namespace holdfast::link
