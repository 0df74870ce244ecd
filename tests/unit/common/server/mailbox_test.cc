#include "common/server/mailbox.h"

#include <gtest/gtest.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <thread>
#include <utility>
#include <vector>

namespace holdfast::server {
namespace {

struct Numbers {
  void clear() { values.clear(); }
  std::vector<int> values;
  Numbers* next = nullptr;
};

class MailboxTest : public testing::Test {
 protected:
  ~MailboxTest() override { ::close(signals); }
  void post(int value) {
    auto batch = mailbox.open();
    batch->values.push_back(value);
    mailbox.post(std::move(batch));
  }

  int signals = ::eventfd(0, EFD_CLOEXEC);
  Mailbox<Numbers> mailbox{signals};
  Mailbox<Numbers>::Batches taken;
};

TEST_F(MailboxTest, ABusyReaderGetsOneSignalAndTwoBatches) {
  for (int i = 0; i < 4; ++i) post(i);
  eventfd_t count = 0;
  ASSERT_EQ(::eventfd_read(signals, &count), 0);
  EXPECT_EQ(count, 1U);
  mailbox.take(taken);
  ASSERT_EQ(taken.size(), 2U);
  EXPECT_EQ(taken[0]->values, std::vector<int>({0}));
  EXPECT_EQ(taken[1]->values, std::vector<int>({1, 2, 3}));
}

// A lost signal makes this test hang.
TEST_F(MailboxTest, AReaderThatSleepsBetweenSignalsGetsEverythingInOrder) {
  constexpr int kCount = 200'000;
  const std::jthread writer([this] {
    for (int i = 0; i < kCount; ++i) post(i);
  });
  for (int expected = 0; expected < kCount; taken.clear()) {
    eventfd_t count = 0;
    ASSERT_EQ(::eventfd_read(signals, &count), 0);
    mailbox.take(taken);
    for (auto& batch : taken) {
      for (const int value : batch->values) ASSERT_EQ(value, expected++);
      mailbox.recycle(std::move(batch));
    }
  }
}

}  // namespace
}  // namespace holdfast::server
