// How replies and messages leave, to clients that take them slowly as well.
#include "tests/unit/common/server/server_fixture.h"

namespace holdfast::server {
namespace {

TEST_P(ServerTest, ALongReplyLeavesInPiecesWhateverTheSocketTakes) {
  const int fd = connect();
  Session& session = *server_.connections().begin()->second;
  const int room = 1 << 20;
  ASSERT_EQ(::setsockopt(session.file_descriptor(), SOL_SOCKET, SO_SNDBUF, &room, sizeof room), 0);
  const std::string text(has_threads() ? 1'100'000 : 350'000, 'x');
  handler_.nest = [&] { session.reply().bulk(text); };
  const uint64_t before = server_.stats.writes;
  send(fd, "NEST\r\n");
  EXPECT_TRUE(settle(fd) == "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n+OK\r\n");
  EXPECT_GE(server_.stats.writes - before, 2U);
}

// Reads nothing until so much waits for each of them, then all of it.
TEST_P(ServerTest, SlowClientsGetEverythingInOrderAndHoldLongMessagesTogether) {
  server_.settings.pubsub = {};
  constexpr size_t kClients = 5, kMessages = 400;
  std::vector<int> fds;
  for (size_t i = 0; i < kClients; ++i) {
    fds.push_back(connect());
    send(fds.back(), i == 0 ? "HELLO 3\r\nSUBSCRIBE c\r\n" : "SUBSCRIBE c\r\n");
    settle(fds.back());
  }
  std::string expected;
  const auto bulk = [](const std::string& text) { return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n"; };
  for (size_t i = 0; i < kMessages; ++i) {
    // Short and long ones alternate; some turns have several.
    const std::string message = std::to_string(i) + std::string(i % 3 == 0 ? 20'000 : i % 7 * 100, 'm');
    EXPECT_EQ(server_.pubsub.publish("c", message), static_cast<int64_t>(kClients));
    expected += "*3\r\n" + bulk("message") + bulk("c") + bulk(message);
    if (i % 4 != 0) continue;
    run();
  }
  const Session& session = *server_.connections().rbegin()->second;
  EXPECT_GT(session.output_bytes(), 1'000'000U);
  EXPECT_GT(session.output_blocks(), 10U);
  EXPECT_GE(session.memory_bytes(), session.output_bytes());
  size_t together = 0;
  for (const auto& [id, connection] : server_.connections()) together += connection->memory_bytes();
  EXPECT_LT(together - server_.output_memory.counted_again,
            session.memory_bytes() * 3);  // RESP2 and RESP3 have a text each
  for (size_t i = 1; i < kClients; ++i) EXPECT_TRUE(settle(fds[i]) == expected) << i;
  std::string pushes = settle(fds[0]);
  for (size_t at = 0; (at = pushes.find(">3\r\n$7\r\nmessage", at)) != std::string::npos; ++at) pushes[at] = '*';
  EXPECT_TRUE(pushes == expected);
  EXPECT_EQ(session.output_blocks(), 0U);
  EXPECT_EQ(server_.output_memory.counted_again, 0U);
  EXPECT_LT(session.memory_bytes(), 100'000U);
}

// As when a client is woken with a long element, and hears at once that the key has changed.
TEST_P(ServerTest, AMessageComesBehindALongReplyThatIsJustWritten) {
  const int fd = connect();
  Session& session = *server_.connections().begin()->second;
  const memory::MutableText value(std::string(memory::MutableText::kMappedFrom, 'v'));
  const std::string_view bytes = value;
  session.reply().bulk(bytes);
  session.take_message(std::make_shared<SharedMessage>("+changed\r\n", server_.output_memory));
  session.reply().ok();
  session.output_ready();
  const std::string reply = "$" + std::to_string(bytes.size()) + "\r\n" + std::string(bytes) + "\r\n";
  EXPECT_TRUE(settle(fd) == reply + "+changed\r\n+OK\r\n");
}

TEST_P(ServerTest, ClosesSlowSubscribersAtTheHardLimit) {
  server_.settings.pubsub = {100 * 1024, 0, Seconds(0)};
  const int fd = connect();
  send(fd, "SUBSCRIBE c\r\n");
  settle(fd);
  const std::string message(1024, 'x');
  for (int i = 0; i < 2000 && server_.connections().size() == 1; ++i) {
    server_.pubsub.publish("c", message);
    run();
  }
  EXPECT_TRUE(server_.connections().empty());
  EXPECT_EQ(server_.stats.output_limit_disconnections, 1u);
}

TEST_P(ServerTest, OutputIsShedBySendingItAndThenByEndingWhoStandsStill) {
  server_.settings.pubsub = {};
  const std::string text(2'000'000, 'x');
  const int subscriber = connect(), protected_one = connect(), reader = connect();
  send(subscriber, "SUBSCRIBE c\r\n");
  settle(subscriber);
  send(protected_one, "CLIENT NO-EVICT ON\r\nSUBSCRIBE c\r\n");
  settle(protected_one);
  handler_.nest = [&] { std::prev(server_.connections().end())->second->reply().bulk(text); };
  send(reader, "NEST\r\n");
  run();
  const size_t replies = server_.output_memory.waiting;
  EXPECT_GT(replies, 1'000'000U);
  server_.shed_output(0);
  EXPECT_EQ(server_.output_memory.waiting, replies) << "it asked for this, and has time to read it";

  // The reader's place in the sockets is taken; the subscribers' is free.
  server_.pubsub.publish("c", std::string(5000, 'm'));
  server_.shed_output(replies);
  if (has_threads()) run();  // The executor does not wait for its threads.
  EXPECT_EQ(server_.output_memory.waiting, replies) << "sent at once, in the middle of the turn";
  for (int i = 0; i < 400; ++i) server_.pubsub.publish("c", std::string(5000, 'm'));
  EXPECT_GT(server_.output_memory.waiting, replies + 1'000'000);
  server_.shed_output(replies + 3'000'000);
  run();
  EXPECT_EQ(server_.connections().size(), 3U) << "it is little enough";
  server_.shed_output(replies);
  run();
  EXPECT_EQ(server_.connections().size(), 2U) << "all but those that may not go";
  EXPECT_EQ(server_.stats.output_limit_disconnections, 1U);

  clock_.advance(Seconds(11));
  server_.refresh_now();
  server_.shed_output(0);
  run();
  EXPECT_EQ(server_.connections().size(), 1U) << "nor does anybody wait for a reader that reads nothing";
}

TEST_P(ServerTest, AReplyCountsForItsClientOnceTheDataHasItNoMore) {
  memory::MutableText value(std::string(5'000'000, 'v'));
  handler_.nest = [&] { std::prev(server_.connections().end())->second->reply().bulk(std::as_const(value)); };
  const int reader = connect();
  send(reader, "NEST\r\n");
  run();
  server_.limit_client_memory(1'000'000);
  EXPECT_EQ(server_.stats.evicted_clients, 0U);
  EXPECT_LT(server_.output_memory.all_waiting(), 100'000U);
  value = memory::MutableText();
  EXPECT_GE(server_.output_memory.all_waiting(), 5'000'000U);
  clock_.advance(Seconds(11));
  server_.refresh_now();
  server_.shed_output(6'000'000);
  EXPECT_EQ(server_.stats.output_limit_disconnections, 0U);
  server_.limit_client_memory(1'000'001);
  EXPECT_EQ(server_.stats.evicted_clients, 1U);
  EXPECT_LT(server_.output_memory.all_waiting(), 100'000U);
}

TEST_P(ServerTest, ALongMessageThatIsNotReadShowsAtOnce) {
  const int fd = connect();
  Session& session = *server_.connections().begin()->second;
  memory::MutableText value(std::string(5'000'000, 'v'));
  const size_t begin = session.reply().buffer().size();
  session.reply().bulk(std::as_const(value));
  session.message_came(begin);
  session.output_ready();
  value = memory::MutableText();
  run();
  server_.shed_output(0);
  run();
  EXPECT_TRUE(server_.connections().empty());
  EXPECT_GT(settle(fd).size(), 1000U);
}

TEST_P(ServerTest, APipelineOverTheOutputLimitGetsNoReply) {
  server_.settings.normal = {100 * 1024, 0, Seconds(0)};
  const int fd = connect();
  send(fd, "COMMAND\r\n");
  const size_t each = settle(fd).size();
  ASSERT_GT(each, 1000u);
  ASSERT_LT(each, 50'000u);
  std::string pipeline;
  for (size_t i = 0; i <= 100 * 1024 / each; ++i) pipeline += "COMMAND\r\n";
  send(fd, pipeline);
  EXPECT_EQ(settle(fd), "");
  EXPECT_TRUE(closed_by_server(fd));
  EXPECT_EQ(server_.stats.output_limit_disconnections, 1u);
}

TEST_P(ServerTest, EndsWhoeverDoesNotLogInAndDoesNotRead) {
  server_.users.set_default_password("secret");
  const int stranger = connect(), late = connect();
  std::string requests;
  for (int i = 0; i < 1000; ++i) requests += "PING\r\n";  // the handler here asks nobody to log in
  size_t most = 0;
  bool ended = false;
  for (int i = 0; i < 10'000 && !ended; ++i) {
    ended = ::send(stranger, requests.data(), requests.size(), MSG_NOSIGNAL) < 0 && errno != EAGAIN;
    run();
    for (const auto& [id, connection] : server_.connections()) most = std::max(most, connection->memory_bytes());
  }
  EXPECT_TRUE(ended);
  EXPECT_LT(most, 200'000U);
  EXPECT_EQ(server_.stats.output_limit_disconnections, 1U);
  // Who logs in may take its time.
  send(late, "AUTH secret\r\n");
  EXPECT_EQ(settle(late), "+OK\r\n");
  for (int i = 0; i < 200; ++i) {
    (void)::send(late, requests.data(), requests.size(), MSG_NOSIGNAL);
    run();
  }
  EXPECT_EQ(server_.connections().size(), 1U);
  EXPECT_GT(settle(late).size(), 100'000U);
}

TEST_P(ServerTest, ReplyModesDropReplies) {
  const int fd = connect();
  send(fd, "CLIENT REPLY SKIP\r\nPING\r\nECHO a\r\n");
  EXPECT_EQ(settle(fd), "$1\r\na\r\n");
  send(fd, "CLIENT REPLY OFF\r\nPING\r\nCLIENT REPLY SKIP\r\nPING\r\nCLIENT REPLY ON\r\n");
  EXPECT_EQ(settle(fd), "+OK\r\n");
}

TEST_P(ServerTest, MessagesAreNoReplies) {
  const int fd = connect();
  send(fd, "CLIENT REPLY OFF\r\nSUBSCRIBE c\r\nPING\r\n");
  EXPECT_EQ(settle(fd), "*3\r\n$9\r\nsubscribe\r\n$1\r\nc\r\n:1\r\n");
  server_.pubsub.publish("c", "m");
  EXPECT_EQ(settle(fd), "*3\r\n$7\r\nmessage\r\n$1\r\nc\r\n$1\r\nm\r\n");
  send(fd, "UNSUBSCRIBE c\r\n");
  EXPECT_EQ(settle(fd), "*3\r\n$11\r\nunsubscribe\r\n$1\r\nc\r\n:0\r\n");
}

}  // namespace
}  // namespace holdfast::server
