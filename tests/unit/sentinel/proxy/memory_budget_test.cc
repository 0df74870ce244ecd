#include "sentinel/proxy/core/memory_budget.h"

#include <gtest/gtest.h>

#include <deque>

#include "common/link/node_end.h"

namespace holdfast::sentinel::proxy {
namespace {

class Budget : public ::testing::Test {
 protected:
  static constexpr size_t kLimit = 16 << 20;

  // A client with one request, and a node that replies once it has all of that request.
  struct Exchange {
    Exchange(MemoryBudget& budget, uint64_t id, size_t request_bytes, size_t reply_bytes)
        : account(budget, id, client), unread(reply_bytes) {
      std::string welcome = "+LINKED\r\n", frame(reply_bytes, 'r');
      link::NodeEnd(1, false).welcome(welcome, RunId(), 0);
      link::wrap_frame(welcome, welcome.size(), {.window = 1 << 30});
      client.greet({.origin = "client"}, {});
      client.take_output(welcome, {});
      request.append(fmt::format("*1\r\n${}\r\n{}\r\n", request_bytes, std::string(request_bytes, 'q')));
      link::wrap_frame(frame, 0, {.number = 1, .answered = request.size(), .keep = request.size()});
      reply.append(frame);
    }
    // Replaces the reply by many small frames, as for a pipeline, and never reads them.
    void leave_unread(size_t bytes) {
      constexpr size_t kFrame = 32 << 10;
      reads = false;
      reply.clear();
      for (uint64_t number = 1; number <= bytes / kFrame; ++number) {
        std::string frame(kFrame, 'r');
        link::wrap_frame(frame, 0, {.number = number});
        reply.append(frame);
      }
    }
    // Returns whether any bytes have moved.
    bool serve() {
      const bool sends = !request.empty();
      ByteQueue& source = sends ? request : reply;
      const size_t admitted = source.empty() ? 0 : sends ? account.admit_input() : account.admit_output();
      const std::string_view bytes = source.view().substr(0, admitted);
      sends ? client.take_input(bytes, {}) : client.take_output(bytes, {});
      source.take(bytes.size());
      while (!client.to_node().empty()) client.to_node().clear();
      was_streamed |= client.is_streaming();
      if (reads) unread -= std::exchange(client.to_client(), {}).size();
      account.count();
      return admitted > 0;
    }

    ProxiedClient client{Instant()};
    MemoryBudget::Account account;
    ByteQueue request, reply;
    size_t unread;
    bool reads = true, was_streamed = false;
  };

  Exchange& add(size_t request_bytes, size_t reply_bytes) {
    return exchanges.emplace_back(budget, exchanges.size(), request_bytes, reply_bytes);
  }
  void settle() {
    for (bool moved = true; moved || budget.take_wakeup();) {
      moved = false;
      for (Exchange& exchange : exchanges) moved |= exchange.serve();
      ASSERT_LE(budget.used(), kLimit / 4 * 5);
    }
  }
  void wait(uint64_t ticks, bool primary_responds = true) {
    for (settle(); ticks > 0; --ticks) {
      budget.tick(primary_responds);
      settle();
    }
  }

  MemoryBudget budget{kLimit};
  std::deque<Exchange> exchanges;
};

TEST_F(Budget, LargeRequestsAndRepliesTakeTurnsAndStayResumable) {
  for (int i = 0; i < 12; ++i) {
    add(3 << 20, 5);
    add(5, 3 << 20);
  }
  settle();
  for (const Exchange& exchange : exchanges) EXPECT_TRUE(exchange.unread == 0 && !exchange.was_streamed);
  EXPECT_EQ(budget.used(), 0);
}

TEST_F(Budget, WhatExceedsTheLimitIsStreamed) {
  const Exchange &download = add(5, 2 * kLimit), &upload = add(2 * kLimit, 5);
  wait(100, false);
  EXPECT_EQ(download.unread, 0);
  EXPECT_FALSE(upload.was_streamed) << "a failover may be about to happen";
  wait(MemoryBudget::kQueueTicks);
  EXPECT_EQ(upload.unread, 0);
  EXPECT_TRUE(download.client.survives_link_loss() && upload.client.survives_link_loss());
}

TEST_F(Budget, AReaderDoesNotWaitForThePrimary) {
  add(2 * kLimit, 5);
  settle();
  Exchange& reader = add(5, 4 << 20);
  reader.client.make_read_only();
  wait(MemoryBudget::kQueueTicks, false);
  EXPECT_EQ(reader.unread, 0);
}

TEST_F(Budget, AClientThatDoesNotReadIsDisconnectedOnlyWhenOthersHaveToWait) {
  add(5, kLimit - (1 << 20)).reads = false;
  wait(MemoryBudget::kStalledTicks);
  EXPECT_FALSE(budget.victim());
  const Exchange &large = add(5, 4 << 20), &small = add(1000, 1000);
  settle();
  EXPECT_TRUE(small.unread == 0 && large.unread > 0);
  wait(1);
  EXPECT_EQ(budget.victim(), 0U);
  exchanges.front().account.client_has_read();
  wait(MemoryBudget::kQueueTicks - 1);
  EXPECT_FALSE(budget.victim());
  EXPECT_EQ(large.unread, 0);
}

TEST_F(Budget, UnreadPipelinesMayUseTheWholeLimit) {
  add(5, 0).leave_unread(kLimit / 5 * 4);
  wait(MemoryBudget::kStalledTicks);
  add(5, 0).leave_unread(kLimit / 6);
  for (uint64_t tick = 0; tick < MemoryBudget::kUnreadTicks; ++tick) {
    wait(1);
    EXPECT_FALSE(budget.victim());
  }
  for (const Exchange& exchange : exchanges) EXPECT_TRUE(exchange.reply.empty() && !exchange.was_streamed);
}

TEST_F(Budget, AnUnreadPipelineAboveTheLimitIsDisconnected) {
  add(5, 0).leave_unread(2 * kLimit);
  wait(MemoryBudget::kStalledTicks);
  EXPECT_LE(budget.used(), kLimit + MemoryBudget::kMaxRead);
  EXPECT_EQ(budget.victim(), 0U);
}

}  // namespace
}  // namespace holdfast::sentinel::proxy
