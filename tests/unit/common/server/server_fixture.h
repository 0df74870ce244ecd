// A Server whose clients are the other ends of socket pairs, and the handler behind it.
#pragma once

#include <gtest/gtest.h>
#include <sys/socket.h>
#include <unistd.h>

#include <boost/asio/io_context.hpp>
#include <filesystem>
#include <fstream>
#include <functional>
#include <thread>

#include "common/base/text.h"
#include "common/handlers/connection_rows.h"
#include "common/net/socket.h"
#include "common/net/transport.h"
#include "common/server/connection.h"
#include "common/server/server.h"

namespace holdfast::server {

// A server of the common commands plus a few that steer the gate and the pause.
class TestHandler : public RequestHandler {
 public:
  Server* server = nullptr;
  command::CommandTable<CommandContext> table;
  uint64_t offset = 0;
  int taken = 0;  // how many arguments TAKE took over without a copy
  std::vector<uint64_t> closed_ids;
  std::function<void()> nest;  // what NEST does
  std::function<void()> when_closed;

  Outcome handle(Session& session, std::span<const std::string_view> args, size_t) override {
    if (iequals(args[0], "WRITE")) {
      if (server->paused() != Server::Pause::none) {
        server->hold_until_unpaused(session);
        return Outcome::retry_later;
      }
      server->gate().produce(++offset);
      session.write_unanswered = true;
      session.reply().ok();
      return Outcome::done;
    }
    if (iequals(args[0], "TAKE")) {
      const memory::MutableText text(args[1]);
      taken += std::as_const(text).data() == args[1].data() ? 1 : 0;
      session.reply().ok();
      return Outcome::done;
    }
    if (iequals(args[0], "NEST")) {
      nest();
      session.reply().ok();
      return Outcome::done;
    }
    auto* entry = table.find(args[0]);
    if (entry != nullptr && !entry->children.empty() && args.size() > 1) entry = entry->find_child(args[1]);
    if (entry == nullptr || entry->handler == nullptr) {
      session.reply().error("ERR unknown");
      return Outcome::done;
    }
    CommandContext context{*server, session, args, session.reply()};
    entry->handler(context);
    return Outcome::done;
  }
  void closed(Session& session) override {
    closed_ids.push_back(session.id);
    if (when_closed) when_closed();
  }
};

// Waits until all other threads of the process sleep. A write to a socket or an eventfd has woken its reader by the time
// it returns, so the I/O threads have then done all that they can. Threads wake each other, hence the second pass.
inline void wait_for_other_threads() {
  for (int passes = 0; passes < 2; ++passes) {
    for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
      std::string stat;
      std::getline(std::ifstream(task.path() / "stat"), stat);
      if (stat.empty() || std::stoi(stat) == ::gettid() || stat.contains(") S ")) continue;
      std::this_thread::yield();
      passes = -1;
    }
  }
}

// The parameter is io-threads.
class ServerTest : public testing::TestWithParam<unsigned> {
 public:
  static auto with_and_without_threads() { return testing::Values(1U, 3U); }

 protected:
  ServerTest() : server_(io_, clock_, handler_) {
    server_.use_io_threads(GetParam());
    handler_.server = &server_;
    handler_.table.add(connection_rows<CommandContext>());
    server_.set_commands(&handler_.table.commands());
  }

  // A client's end of a socket pair; the other end is served.
  int connect() {
    int ends[2];
    EXPECT_EQ(::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    server_.adopt(std::make_unique<net::SocketTransport>(ends[1]));
    fds_.push_back(ends[0]);
    return ends[0];
  }

  // The server's next turn finds these bytes, with I/O threads too.
  void send(int fd, std::string_view bytes) const {
    ASSERT_EQ(::write(fd, bytes.data(), bytes.size()), static_cast<ssize_t>(bytes.size()));
    if (has_threads()) wait_for_other_threads();
  }

  bool has_threads() const { return server_.io_threads_active(); }

  // Runs the server until it has nothing more to do, and returns how many handlers ran.
  size_t run() {
    io_.restart();
    size_t ran = io_.poll();
    for (size_t more = has_threads() ? 1 : 0; more > 0 && !io_.stopped(); ran += more) {
      wait_for_other_threads();
      more = io_.poll();
    }
    return ran;
  }

  // What the client received by the time the server has nothing more to do.
  std::string settle(int fd) {
    std::string received;
    char buffer[4096];
    for (int idle = 0; idle < 3;) {
      const size_t before = received.size(), ran = run();
      for (ssize_t count = 0; (count = ::read(fd, buffer, sizeof buffer)) > 0;) {
        received.append(buffer, static_cast<size_t>(count));
      }
      idle = ran == 0 && received.size() == before ? idle + 1 : 0;
    }
    return received;
  }

  // Likewise, from within a command that keeps the executor.
  std::string settle_meanwhile(int fd) {
    std::string received;
    char buffer[4096];
    for (int i = 0; i < 50; ++i) {
      server_.serve_meanwhile();
      if (has_threads()) wait_for_other_threads();
      const ssize_t count = ::read(fd, buffer, sizeof buffer);
      if (count > 0) received.append(buffer, static_cast<size_t>(count));
    }
    return received;
  }

  bool closed_by_server(int fd) const {
    if (has_threads()) wait_for_other_threads();
    char c;
    return ::read(fd, &c, 1) == 0;
  }

  ~ServerTest() override {
    for (const int fd : fds_) ::close(fd);
  }

  boost::asio::io_context io_{net::kOneThread};
  ManualClock clock_;
  TestHandler handler_;
  Server server_;
  std::vector<int> fds_;
};

}  // namespace holdfast::server
