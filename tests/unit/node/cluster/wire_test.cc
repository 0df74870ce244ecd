// The bus's messages against those of real redis-servers, and against whatever else may arrive.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "common/base/random.h"
#include "node/cluster/wire/message.h"
#include "tests/unit/node/cluster/golden_messages.h"

namespace holdfast::cluster {
namespace {

using test::golden_bytes;
using ::testing::Each;
using ::testing::SizeIs;
using Status = Parsed::Status;

constexpr uint8_t kAlways = message_flag::kHasExtensions;  // what encode() adds to gossip's flags

NodeId id_of(char digit) { return *NodeId::parse(std::string(NodeId::kLength, digit)); }

template <class Number>
void put_number(std::string& bytes, size_t at, Number number) {
  for (size_t i = sizeof number; i-- > 0; number = static_cast<Number>(number >> 8)) {
    bytes[at + i] = static_cast<char>(number & 0xff);
  }
}

Message parsed(std::string_view bytes) {
  const Parsed result = parse(bytes);
  EXPECT_EQ(result.status, Status::whole);
  EXPECT_EQ(result.bytes, bytes.size());
  return result.message;
}

Message gossip(size_t entries, std::string hostname = "") {
  Message message;
  message.header.sender = id_of('a');
  Gossip body;
  for (size_t i = 0; i < entries; ++i) {
    body.entries.push_back({.id = id_of('b'),
                            .ping_sent_s = 1,
                            .pong_received_s = 2,
                            .ip = "10.0.0.1",
                            .port = 7000,
                            .bus_port = 17000,
                            .other_port = 7001,
                            .flags = node_flag::kPrimary});
  }
  body.hostname = std::move(hostname);
  message.body = std::move(body);
  return message;
}

TEST(Wire, ReadsAndWritesWhatRedisSays) {
  for (const test::GoldenMessage& golden : test::kGoldenMessages) {
    SCOPED_TRACE(golden.name);
    std::string bytes = golden_bytes(golden.name);
    const Message message = parsed(bytes);
    const std::string written = encode(message);
    if (std::holds_alternative<Gossip>(message.body)) bytes[2253] = static_cast<char>(bytes[2253] | kAlways);
    EXPECT_TRUE(written == bytes);
  }
}

TEST(Wire, ReadsAPrimarysPing) {
  const Message message = parsed(golden_bytes("ping_with_gossip_with_hostname"));
  const Header& header = message.header;
  EXPECT_EQ(header.type, MessageType::ping);
  EXPECT_EQ(header.current_epoch, 3u);
  EXPECT_EQ(header.config_epoch, 2u);
  EXPECT_FALSE(header.primary);
  EXPECT_EQ(header.ip, "127.0.0.1");
  EXPECT_GT(header.port, 0);
  EXPECT_GT(header.bus_port, 0);
  EXPECT_EQ(header.other_port, 0);
  EXPECT_EQ(header.node_flags, node_flag::kPrimary | node_flag::kMyself);
  EXPECT_EQ(header.slots.count(), 5000u);
  EXPECT_TRUE(header.slots.has(5000) && header.slots.has(9999) && !header.slots.has(4999));
  const auto& body = std::get<Gossip>(message.body);
  EXPECT_EQ(body.hostname, "node-1.example");
  ASSERT_THAT(body.entries, SizeIs(1));
  EXPECT_EQ(body.entries[0].ip, "127.0.0.1");
  EXPECT_EQ(body.entries[0].flags, node_flag::kPrimary);
  EXPECT_GT(body.entries[0].pong_received_s, 1'600'000'000u);
}

TEST(Wire, ReadsWhatAnElectionSays) {
  const Message request = parsed(golden_bytes("vote_request")), vote = parsed(golden_bytes("vote"));
  EXPECT_EQ(request.header.type, MessageType::vote_request);
  ASSERT_TRUE(request.header.primary);
  EXPECT_EQ(std::get<FailNews>(parsed(golden_bytes("fail")).body).failed.view().size(), 40u);
  EXPECT_EQ(vote.header.current_epoch, request.header.current_epoch);
  EXPECT_EQ(request.header.slots.count(), 5000u);
  const auto news = std::get<SlotsNews>(parsed(golden_bytes("update")).body);
  EXPECT_EQ(news.config_epoch, 5u);
  EXPECT_EQ(news.slots.count(), 5000u);
}

TEST(Wire, ReadsPublications) {
  const auto all = std::get<Publication>(parsed(golden_bytes("publish")).body);
  EXPECT_EQ(all.channel + "=" + all.message, "news=hello");
  const Message shard = parsed(golden_bytes("publish_to_shard"));
  EXPECT_EQ(shard.header.type, MessageType::publish_to_shard);
  EXPECT_EQ(std::get<Publication>(shard.body).channel, "shard");
}

TEST(Wire, WritesHostNamesOfAnyLength) {
  for (size_t length = 1; length < 256; ++length) {
    const std::string bytes = encode(gossip(2, std::string(length, 'h')));
    ASSERT_EQ(bytes.size() % 8, kHeaderBytes % 8);
    ASSERT_EQ(std::get<Gossip>(parsed(bytes).body).hostname.size(), length);
  }
}

TEST(Wire, WaitsForTheRestOfAMessage) {
  const std::string bytes = golden_bytes("ping_with_gossip_with_hostname");
  for (size_t length = 0; length < bytes.size(); ++length) {
    const Parsed result = parse(std::string_view(bytes).substr(0, length));
    ASSERT_EQ(result.status, Status::incomplete);
    ASSERT_EQ(result.bytes, length < 8 ? 0 : bytes.size());
  }
  EXPECT_EQ(parse(bytes + "more").bytes, bytes.size());
}

TEST(Wire, PassesOverAMessageThatIsCutShort) {
  for (const test::GoldenMessage& golden : test::kGoldenMessages) {
    const std::string bytes = golden_bytes(golden.name);
    for (size_t length = kHeaderBytes; length < bytes.size(); ++length) {
      std::string cut = bytes.substr(0, length);
      put_number(cut, 4, static_cast<uint32_t>(length));
      const Parsed result = parse(cut);
      ASSERT_EQ(result.status, Status::passed_over) << golden.name << " of " << length;
      ASSERT_EQ(result.bytes, length);
    }
  }
}

TEST(Wire, RefusesWhatIsNoMessage) {
  std::string bytes = golden_bytes("pong");
  EXPECT_EQ(parse("GET / HTTP/1.1").status, Status::broken);
  EXPECT_EQ(parse("RX").status, Status::broken);
  put_number(bytes, 4, uint32_t{2255});
  EXPECT_EQ(parse(bytes).status, Status::broken);
  put_number(bytes, 4, static_cast<uint32_t>(kMaxMessageBytes + 1));
  EXPECT_EQ(parse(bytes).status, Status::broken);
  put_number(bytes, 4, static_cast<uint32_t>(kMaxMessageBytes));
  EXPECT_EQ(parse(bytes).status, Status::incomplete);
}

TEST(Wire, PassesOverOtherVersionsAndTypes) {
  std::string version = golden_bytes("pong"), type = version;
  put_number(version, 8, uint16_t{2});
  put_number(type, 12, uint16_t{11});
  for (const std::string& bytes : {version, type}) {
    EXPECT_EQ(parse(bytes).status, Status::passed_over);
    EXPECT_EQ(parse(bytes).bytes, bytes.size());
  }
}

TEST(Wire, SkipsWhatLaterVersionsAdd) {
  std::string bytes = golden_bytes("ping_with_hostname");
  const std::string name = bytes.substr(kHeaderBytes);
  bytes += std::string("\0\0\0\x30\0\x03\0\0", 8) + std::string(40, 'c');  // a shard's id
  put_number(bytes, 4, static_cast<uint32_t>(bytes.size()));
  put_number(bytes, 2214, uint16_t{2});
  put_number(bytes, 2250, uint16_t{1 | 1024 | 2048});
  const Message message = parsed(bytes);
  EXPECT_EQ(std::get<Gossip>(message.body).hostname, "node-1.example");
  EXPECT_EQ(message.header.node_flags, node_flag::kPrimary);
}

// Returns a PING with this extension, whose bytes are laid out as in the captured traffic of Redis 8.8 and Valkey 9.1.
std::string with_extension(uint16_t type, const std::string& content) {
  std::string bytes = encode(gossip(0)) + std::string(8, '\0') + content;
  put_number(bytes, kHeaderBytes, static_cast<uint32_t>(8 + content.size()));
  put_number(bytes, kHeaderBytes + 4, type);
  put_number(bytes, 4, static_cast<uint32_t>(bytes.size()));
  put_number(bytes, 2214, uint16_t{1});
  return bytes;
}

TEST(Wire, ReadsAndWritesTheExtensionsOfLaterVersions) {
  using namespace std::string_literals;
  const auto round_trip = [](uint16_t type, const std::string& content) {
    const std::string bytes = with_extension(type, content);
    const Message message = parsed(bytes);
    EXPECT_TRUE(encode(message) == bytes) << type;
    return std::get<Gossip>(message.body);
  };
  EXPECT_EQ(round_trip(1, "alpha\0\0\0"s).nodename, "alpha");
  const Gossip forgets = round_trip(2, id_of('c').str() + "\0\0\0\0\0\0\0\x3b"s);
  ASSERT_THAT(forgets.forgotten, SizeIs(1));
  EXPECT_EQ(forgets.forgotten[0].id, id_of('c'));
  EXPECT_EQ(forgets.forgotten[0].seconds, 59u);
  EXPECT_EQ(round_trip(3, id_of('d').str()).shard, id_of('d'));
  EXPECT_EQ(round_trip(4, "10.78.0.101\0\0\0\0\0"s).client.ipv4, "10.78.0.101");
  EXPECT_EQ(round_trip(5, "fd00::1\0"s).client.ipv6, "fd00::1");
  EXPECT_EQ(round_trip(6, "\x1b\x59\0\0\0\0\0\0"s).client.port, 7001);
  EXPECT_EQ(round_trip(7, "\x1b\x5a\0\0\0\0\0\0"s).client.tls_port, 7002);
}

TEST(Wire, TakesNeitherASecretNorOtherTextForAClientAddress) {
  const auto secret = std::get<Gossip>(parsed(with_extension(4, id_of('e').str())).body);
  EXPECT_TRUE(secret.has_secret);
  EXPECT_EQ(secret.client.ipv4, "");
  EXPECT_EQ(std::get<Gossip>(parsed(with_extension(4, "1.2.3 ,4")).body).client.ipv4, "");
}

TEST(Wire, PassesOverExtensionsOfImpossibleLength) {
  for (const uint32_t length : {0u, 4u, 12u, 16u, 32u, 0xfffffff8u}) {
    std::string bytes = golden_bytes("ping_with_hostname");
    put_number(bytes, kHeaderBytes, length);
    EXPECT_EQ(parse(bytes).status, Status::passed_over) << length;
  }
}

TEST(Wire, PassesOverPublicationsOfImpossibleLength) {
  std::string bytes = golden_bytes("publish");
  put_number(bytes, kHeaderBytes, uint32_t{0xffffffff});
  put_number(bytes, kHeaderBytes + 4, uint32_t{10});  // 9 in 32 bits, which is right
  EXPECT_EQ(parse(bytes).status, Status::passed_over);
}

TEST(Wire, PassesOverNodesWithoutAnId) {
  std::string bytes = golden_bytes("pong");
  for (const char wrong : {'x', '\0', '0', '\n'}) {
    std::string sender = bytes;
    sender.replace(40, 40, 40, wrong);
    EXPECT_EQ(parse(sender).status, Status::passed_over);
  }
  bytes[2128] = 'a';  // a primary of one digit
  EXPECT_EQ(parse(bytes).status, Status::passed_over);
}

TEST(Wire, LeavesOutGossipThatNamesNoNodeOrNoAddress) {
  std::string bytes = encode(gossip(4));
  bytes[kHeaderBytes] = 'x';
  bytes[kHeaderBytes + 104 + 48] = '\n';
  bytes[kHeaderBytes + 208 + 48] = ' ';
  const auto body = std::get<Gossip>(parsed(bytes).body);
  ASSERT_THAT(body.entries, SizeIs(1));
  EXPECT_EQ(body.entries[0].other_port, 7001);
}

TEST(Wire, TakesNoHostNameThatCouldNotBeOne) {
  std::string bytes = golden_bytes("ping_with_hostname");
  bytes[kHeaderBytes + 9] = ' ';
  EXPECT_EQ(std::get<Gossip>(parsed(bytes).body).hostname, "");
}

TEST(Wire, StandsAnyChangeOfAMessage) {
  for (uint64_t seed = 1; seed <= 20'000; ++seed) {
    SeededRandom random(seed);
    std::string bytes = golden_bytes(test::kGoldenMessages[random.below(test::kGoldenMessages.size())].name);
    for (uint64_t times = 1 + random.below(4); times > 0; --times) {
      // Most of it are slots, which may have any value.
      const size_t at = random.chance(0.5) ? random.below(80) : 2128 + random.below(bytes.size() - 2128);
      bytes[at] = static_cast<char>(random.next());
    }
    const Parsed result = parse(bytes);
    if (result.status != Status::whole) continue;
    const Message again = parse(encode(result.message)).message;
    ASSERT_EQ(again.body.index(), result.message.body.index()) << "seed " << seed;
    ASSERT_FALSE(result.message.header.sender.is_zero());
  }
}

}  // namespace
}  // namespace holdfast::cluster
