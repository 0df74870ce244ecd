#include <gtest/gtest.h>
#include <linux/filter.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <string>

#include "common/net/socket.h"
#include "common/net/transport.h"
#include "tests/support/eventually.h"

namespace holdfast::net {
namespace {

// The parameter says whether the peer's window is full when its host falls silent.
class SilentHost : public ::testing::TestWithParam<bool> {};

TEST_P(SilentHost, DiffersFromAProcessThatDoesNotRead) {
  const SocketTransport listener(::socket(AF_INET, SOCK_STREAM, 0)), own(::socket(AF_INET, SOCK_STREAM, 0));
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  auto* const generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  ASSERT_EQ(::bind(listener.fd(), generic, size), 0);
  ASSERT_EQ(::listen(listener.fd(), 1), 0);
  ASSERT_EQ(::getsockname(listener.fd(), generic, &size), 0);
  ASSERT_EQ(::connect(own.fd(), generic, size), 0);
  const SocketTransport peer(::accept(listener.fd(), nullptr, nullptr));

  const std::string bytes(1000, 'x');
  const auto send = [&] { return ::send(own.fd(), bytes.data(), bytes.size(), MSG_DONTWAIT) > 0; };
  const auto probes_a_full_window = [&] {
    while (send()) {
    }
    tcp_info info{};
    socklen_t length = sizeof info;
    return ::getsockopt(own.fd(), IPPROTO_TCP, TCP_INFO, &info, &length) == 0 && info.tcpi_backoff > 0 &&
           info.tcpi_unacked == 0 && info.tcpi_probes == 0;
  };
  ASSERT_TRUE(!GetParam() || test::eventually(probes_a_full_window));
  EXPECT_FALSE(host_is_silent(own.fd(), Millis(0)));

  sock_filter drop{BPF_RET | BPF_K, 0, 0, 0};
  const sock_fprog program{1, &drop};
  ASSERT_EQ(::setsockopt(peer.fd(), SOL_SOCKET, SO_ATTACH_FILTER, &program, sizeof program), 0);
  send();
  EXPECT_TRUE(test::eventually([&] { return host_is_silent(own.fd(), Millis(100)); }));
  EXPECT_FALSE(host_is_silent(own.fd(), Seconds(3600)));
}

INSTANTIATE_TEST_SUITE_P(Windows, SilentHost, ::testing::Bool());

}  // namespace
}  // namespace holdfast::net
