// The cluster bus over loopback, against itself and against peers that send what they like.
#include "node/io/cluster/cluster_bus.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <functional>
#include <string>
#include <vector>

#include "common/net/socket.h"

namespace holdfast::node {
namespace {

using cluster::LinkEnd;
using cluster::LinkId;
using cluster::Message;
using cluster::MessageType;
using ::testing::ElementsAre;

Message publication(std::string text) {
  Message message;
  message.header.type = MessageType::publish;
  message.header.sender = *RunId::parse(std::string(40, 'a'));
  message.body = cluster::Publication{"channel", std::move(text)};
  return message;
}

std::shared_ptr<const std::string> bytes_of(const std::string& text) {
  return std::make_shared<const std::string>(cluster::encode(publication(text)));
}

class Ends final : public ClusterBus::Handler {
 public:
  LinkId accepted(const std::string& peer_ip, const std::string& local_ip) override {
    events.push_back("accepted " + peer_ip + " at " + local_ip);
    return accepted_link = ++last;
  }
  void link_up(LinkId, const std::string& local_ip) override { events.push_back("up from " + local_ip); }
  void link_down(LinkId, LinkEnd how) override { events.push_back(how == LinkEnd::refused ? "refused" : "lost"); }
  void heard(LinkId) override { ++signs_of_life; }
  void received(LinkId, const Message& message) override {
    texts.push_back(std::get<cluster::Publication>(message.body).message);
  }

  LinkId last = 100, accepted_link = 0;
  int signs_of_life = 0;
  std::vector<std::string> events, texts;
};

// A socket that sends bytes and reads only when it is told to.
class Stranger {
 public:
  explicit Stranger(uint16_t port) : fd_(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in to{};
    to.sin_family = AF_INET;
    to.sin_port = htons(port);
    to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::connect(fd_, reinterpret_cast<sockaddr*>(&to), sizeof to), 0);
  }
  ~Stranger() { ::close(fd_); }
  void send(std::string_view bytes) const {
    EXPECT_EQ(::send(fd_, bytes.data(), bytes.size(), MSG_NOSIGNAL), static_cast<ssize_t>(bytes.size()));
  }

 private:
  const int fd_;
};

class ClusterBusTest : public ::testing::Test {
 protected:
  ClusterBusTest() { EXPECT_TRUE(bus_.listen({"127.0.0.1"}, 0, 16)); }

  void run_until(const std::function<bool()>& reached) {
    const Instant deadline = clock_.now() + Seconds(20);
    while (!reached()) {
      io_.restart();
      io_.run_one_for(std::chrono::milliseconds(5));
      ASSERT_LT(clock_.now(), deadline);
    }
  }
  void run_for(Millis time) {
    const Instant end = clock_.now() + time;
    run_until([&] { return clock_.now() >= end; });
  }

  SystemClock clock_;
  boost::asio::io_context io_{net::kOneThread};
  Ends here_, there_;
  ClusterBus bus_{io_, clock_, here_}, other_{io_, clock_, there_};
};

TEST_F(ClusterBusTest, CarriesMessagesBothWays) {
  other_.connect(1, "127.0.0.1", bus_.port());
  other_.send(1, bytes_of("one"));  // before it is connected
  other_.send(1, bytes_of("two"));
  run_until([&] { return here_.texts.size() == 2; });
  EXPECT_THAT(here_.texts, ElementsAre("one", "two"));
  EXPECT_THAT(here_.events, ElementsAre("accepted 127.0.0.1 at 127.0.0.1"));
  EXPECT_THAT(there_.events, ElementsAre("up from 127.0.0.1"));
  EXPECT_GE(here_.signs_of_life, 1);
  bus_.send(here_.accepted_link, bytes_of("back"));
  run_until([&] { return there_.texts.size() == 1; });
  other_.close(1);
  run_until([&] { return here_.events.back() == "lost"; });
  EXPECT_EQ(bus_.links(), 0u);
  EXPECT_EQ(there_.events.size(), 1u);  // nobody is told of what he has closed
}

TEST_F(ClusterBusTest, TellsARefusedConnectionFromALostOne) {
  const uint16_t port = bus_.port();
  ASSERT_TRUE(bus_.listen({"127.0.0.1"}, 0, 16));  // at another port
  other_.connect(1, "127.0.0.1", port);
  run_until([&] { return !there_.events.empty(); });
  EXPECT_THAT(there_.events, ElementsAre("refused"));
  other_.connect(2, "", port);
  run_until([&] { return there_.events.size() == 2; });
  EXPECT_EQ(there_.events.back(), "lost");
}

TEST_F(ClusterBusTest, ConnectsToNames) {
  other_.connect(1, "localhost", bus_.port());
  run_until([&] { return !there_.events.empty(); });
  EXPECT_THAT(there_.events, ElementsAre("up from 127.0.0.1"));
  other_.connect(2, "localhost", bus_.port());
  other_.close(2);  // while it is looked up
  run_for(Millis(50));
  EXPECT_EQ(there_.events.size(), 1u);
}

TEST_F(ClusterBusTest, TakesMessagesInPiecesAndTogether) {
  const Stranger stranger(bus_.port());
  const std::string all =
      *bytes_of("first") + *bytes_of("") + *bytes_of(std::string(3'000'000, 'x')) + *bytes_of("last");
  std::string_view rest = all;
  for (const size_t piece : {3, 5, 2200, 60, 2300}) {
    stranger.send(rest.substr(0, piece));
    rest.remove_prefix(piece);
    run_for(Millis(2));
  }
  run_until([&] { return here_.texts.size() >= 2; });
  EXPECT_THAT(here_.texts, ElementsAre("first", ""));
  std::thread sender([&] { stranger.send(rest); });
  run_until([&] { return here_.texts.size() == 4; });
  sender.join();
  EXPECT_EQ(here_.texts[2].size(), 3'000'000u);
  EXPECT_EQ(here_.texts[3], "last");
  EXPECT_LT(bus_.memory_bytes(), 200'000u);
}

TEST_F(ClusterBusTest, ClosesWhatIsNoMessage) {
  const Stranger browser(bus_.port());
  browser.send("GET / HTTP/1.1\r\n\r\n");
  run_until([&] { return here_.events.size() == 2; });
  EXPECT_EQ(here_.events.back(), "lost");
  const Stranger greedy(bus_.port());
  greedy.send(std::string_view("RCmb\x20\0\0\0\0\1", 10));  // half a gigabyte from somebody without a name
  run_until([&] { return here_.events.size() == 4; });
  EXPECT_EQ(here_.events.back(), "lost");
}

TEST_F(ClusterBusTest, ClosesALinkWhoseReaderStandsStill) {
  const Stranger deaf(bus_.port());
  bus_.configure({.most_unsent_bytes = 1'000'000});
  run_until([&] { return here_.accepted_link != 0; });
  const auto message = bytes_of(std::string(500'000, 'x'));
  for (int i = 0; i < 40; ++i) bus_.send(here_.accepted_link, message);
  run_for(Millis(20));
  EXPECT_GT(bus_.buffer(here_.accepted_link).unsent_bytes, 1'000'000u);
  bus_.tick();
  EXPECT_EQ(here_.events.back(), "lost");
  EXPECT_EQ(bus_.closed_over_limit(), 1u);
  EXPECT_EQ(bus_.links(), 0u);
}

}  // namespace
}  // namespace holdfast::node
