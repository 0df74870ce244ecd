#include "common/net/send_batch.h"

#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstddef>
#include <string>
#include <thread>
#include <vector>

namespace holdfast::net {
namespace {

struct BatchSender {
  BatchSender() { EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends.data()), 0); }
  ~BatchSender() {
    for (const int fd : ends) ::close(fd);
  }
  BatchSender(const BatchSender&) = delete;
  BatchSender& operator=(const BatchSender&) = delete;

  SendBatch::Output output_for_batch() const { return {ends[0], unsent}; }
  void sent_in_batch(size_t count) { unsent.erase(0, count); }
  std::string received() const {
    std::string all;
    std::array<char, 4096> buffer;
    for (ssize_t count = 0; (count = ::read(ends[1], buffer.data(), buffer.size())) > 0;) {
      all.append(buffer.data(), static_cast<size_t>(count));
    }
    return all;
  }

  std::array<int, 2> ends{};
  std::string unsent;
};

// Makes a system call fail on the calling thread, as a container runtime does.
void forbid_system_call(unsigned number) {
  std::array<sock_filter, 4> rules{{
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, number, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  }};
  const sock_fprog program{.len = rules.size(), .filter = rules.data()};
  ASSERT_EQ(::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0), 0);
  ASSERT_EQ(::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program), 0);
}

class SendBatchTest : public testing::Test {
 protected:
  SendBatchTest() {
    for (BatchSender& sender : senders_) {
      sender.unsent = std::to_string(all_.size());
      all_.push_back(&sender);
    }
  }

  std::array<BatchSender, 150> senders_;
  std::vector<BatchSender*> all_;
  SendBatch batch_;
};

TEST_F(SendBatchTest, EachSocketGetsItsOwnBytes) {
  if (!batch_.available()) GTEST_SKIP() << "io_uring is not available";
  senders_[3].unsent.clear();
  batch_.send(all_);
  for (size_t i = 0; i < senders_.size(); ++i) {
    EXPECT_EQ(senders_[i].received(), i == 3 ? "" : std::to_string(i));
    EXPECT_EQ(senders_[i].unsent, "");
  }
}

TEST_F(SendBatchTest, AFullOrBrokenSocketKeepsItsBytesAndDelaysNoOther) {
  if (!batch_.available()) GTEST_SKIP() << "io_uring is not available";
  constexpr size_t kTooMuch = size_t{16} << 20;
  BatchSender &full = senders_[0], &broken = senders_[1];
  full.unsent.assign(kTooMuch, 'x');
  ASSERT_EQ(::shutdown(broken.ends[1], SHUT_RDWR), 0);
  batch_.send(all_);
  const size_t left = full.unsent.size();
  batch_.send(all_);
  EXPECT_TRUE(left > 0 && left < kTooMuch);
  EXPECT_EQ(full.unsent.size(), left);
  EXPECT_EQ(full.received().size(), kTooMuch - left);
  EXPECT_EQ(broken.unsent, "1");
  EXPECT_EQ(senders_[2].received(), "2");
}

TEST_F(SendBatchTest, SendsNothingWhereItIsForbidden) {
  for (const unsigned call : {SYS_io_uring_setup, SYS_io_uring_enter}) {
    std::thread([&] {
      forbid_system_call(call);
      SendBatch batch;
      batch.send(all_);
      EXPECT_FALSE(batch.available());
    }).join();
    for (size_t i = 0; i < senders_.size(); ++i) {
      EXPECT_EQ(senders_[i].received(), "");
      EXPECT_EQ(senders_[i].unsent, std::to_string(i));
    }
  }
}

}  // namespace
}  // namespace holdfast::net
