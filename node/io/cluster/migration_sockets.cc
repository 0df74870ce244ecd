#include "node/io/cluster/migration_sockets.h"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <optional>

#include "common/net/encryption.h"
#include "common/net/socket.h"
#include "common/net/transport.h"
#include "common/resp/writer.h"
#include "common/time/expected_wait.h"

namespace holdfast::node {

namespace {

constexpr size_t kReadBytes = 16 * 1024;
constexpr size_t kWriteBytes = 64 * 1024;  // the timeout applies to each piece of this size

enum class Io : uint8_t { done, failed, timed_out };

// Waits until the socket is ready for reading or writing, as `wanted` says.
Io wait_for(int fd, net::IoStatus wanted, Millis timeout) {
  pollfd waiting{fd, static_cast<short>(wanted == net::IoStatus::wants_write ? POLLOUT : POLLIN), 0};
  const auto deadline = std::chrono::steady_clock::now() + timeout;
  for (;;) {
    const auto left = std::chrono::ceil<Millis>(deadline - std::chrono::steady_clock::now());
    const int ready = ::poll(&waiting, 1, static_cast<int>(std::max<int64_t>(left.count(), 0)));
    if (ready > 0) return Io::done;
    if (ready == 0) return Io::timed_out;
    if (errno != EINTR) return Io::failed;
  }
}

// Parses a port as Redis does: like atoi, using the lower 16 bits. An invalid port fails when connecting.
std::string port_text(std::string_view text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return std::to_string(number & 0xffff);
}

}  // namespace

class MigrationSockets::Connection {
 public:
  explicit Connection(std::unique_ptr<net::Transport> transport) : transport_(std::move(transport)) {}

  Io write(std::string_view bytes, Millis timeout);
  // Reads the next reply, which must arrive within the timeout.
  Io read(std::optional<resp::Reply>& reply, Millis timeout);
  // Returns whether bytes have arrived that do not belong to any request.
  bool has_leftovers() const { return !input_.empty() || transport_->pending() > 0; }

  int64_t db = -1;  // the selected database; -1: unknown
  Instant last_use{};

 private:
  std::unique_ptr<net::Transport> transport_;
  std::string input_;
  resp::ReplyParser parser_;
};

// Returns null if the host is unknown, no connection could be started to any address, or there was no answer in time. A
// refused connection is returned like an open one: writing to it fails, which is the error that Redis reports.
std::unique_ptr<MigrationSockets::Connection> MigrationSockets::open(const Migration& migration) const {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string host(migration.host);
  if (::getaddrinfo(host.c_str(), port_text(migration.port).c_str(), &hints, &found) != 0) return nullptr;
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, &::freeaddrinfo);
  std::unique_ptr<Connection> refused;
  for (const addrinfo* address = found; address != nullptr; address = address->ai_next) {
    const int fd = ::socket(address->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0) continue;
    const bool begun = ::connect(fd, address->ai_addr, address->ai_addrlen) == 0 || errno == EINPROGRESS;
    int error = begun ? 0 : errno;
    if (begun && wait_for(fd, net::IoStatus::wants_write, migration.timeout) != Io::done) {
      ::close(fd);
      continue;
    }
    socklen_t size = sizeof error;
    if (begun) ::getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size);
    if (error == 0 && encryption_ != nullptr) {
      net::set_no_delay(fd, true);
      return std::make_unique<Connection>(encryption_->connected(fd, {host}));
    }
    auto connection = std::make_unique<Connection>(std::make_unique<net::SocketTransport>(fd));
    if (error == 0) {
      net::set_no_delay(fd, true);
      return connection;
    }
    if (begun || error == ECONNREFUSED) refused = std::move(connection);
  }
  return refused;
}

Io MigrationSockets::Connection::write(std::string_view bytes, Millis timeout) {
  while (!bytes.empty()) {
    const net::Transfer sent = transport_->write_some(bytes.substr(0, kWriteBytes));
    if (sent.is_over()) return Io::failed;
    bytes.remove_prefix(sent.count);
    if (!sent.must_wait()) continue;
    if (const Io ready = wait_for(transport_->fd(), sent.status, timeout); ready != Io::done) return ready;
  }
  return Io::done;
}

Io MigrationSockets::Connection::read(std::optional<resp::Reply>& reply, Millis timeout) {
  char buffer[kReadBytes];
  for (;;) {
    std::string_view rest = input_;
    auto parsed = parser_.parse(rest);
    input_.erase(0, input_.size() - rest.size());
    if (!parsed) return Io::failed;
    if (*parsed) {
      reply = std::move(**parsed);
      return Io::done;
    }
    const net::Transfer got = transport_->read_some(buffer);
    if (got.is_over()) return Io::failed;
    input_.append(buffer, got.count);
    if (!got.must_wait()) continue;
    if (const Io ready = wait_for(transport_->fd(), got.status, timeout); ready != Io::done) return ready;
  }
}

MigrationSockets::MigrationSockets(const Clock& clock) : clock_(clock) {}

MigrationSockets::~MigrationSockets() = default;

void MigrationSockets::use_encryption(net::Encryption* encryption) {
  if (std::exchange(encryption_, encryption) != encryption) peers_.clear();
}

// Sends the keys only after the peer has accepted the login and selected the database. Otherwise they could end up in
// another one.
MigrationSockets::Attempt MigrationSockets::exchange(Connection& peer, const Migration& migration) const {
  using Failure = MigrationResult::Failure;
  Attempt attempt;
  const auto failed = [&](Failure failure, Io io) {
    attempt.result.failure = failure;
    attempt.timed_out = io == Io::timed_out;
    return attempt;
  };
  std::string preamble;
  resp::Writer out(preamble);
  size_t answers = 0;
  if (!migration.credentials.empty()) {
    std::vector<std::string_view> words = {"AUTH"};
    words.insert(words.end(), migration.credentials.begin(), migration.credentials.end());
    out.command(words);
    ++answers;
  }
  if (peer.db != migration.db) {
    const std::string db = std::to_string(migration.db);
    out.command(std::vector<std::string_view>{"SELECT", db});
    ++answers;
  }
  std::optional<resp::Reply> reply;
  if (const Io sent = peer.write(preamble, migration.timeout); sent != Io::done) return failed(Failure::writing, sent);
  for (; answers > 0; --answers) {
    if (const Io read = peer.read(reply, migration.timeout); read != Io::done) return failed(Failure::reading, read);
    if (reply->is_error() && attempt.result.refusal.empty()) attempt.result.refusal = reply->text;
  }
  if (!attempt.result.refusal.empty()) return attempt;
  peer.db = migration.db;

  if (const Io sent = peer.write(migration.restores, migration.timeout); sent != Io::done) {
    return failed(Failure::writing, sent);
  }
  for (size_t i = 0; i < migration.count; ++i) {
    if (const Io read = peer.read(reply, migration.timeout); read != Io::done) return failed(Failure::reading, read);
    attempt.result.replies.push_back(reply->is_error() ? std::optional(reply->text) : std::nullopt);
  }
  attempt.reusable = !peer.has_leftovers();
  return attempt;
}

MigrationResult MigrationSockets::migrate(const Migration& migration) {
  const ExpectedWait wait(ExpectedWait::For::peer);
  const std::string name = std::string(migration.host) + ":" + std::string(migration.port);
  std::unique_ptr<Connection> peer;
  if (const auto kept = peers_.find(name); kept != peers_.end()) {
    peer = std::move(kept->second);
    peers_.erase(kept);
    Attempt attempt = exchange(*peer, migration);
    const MigrationResult& result = attempt.result;
    const bool gone = result.failure != MigrationResult::Failure::none && !attempt.timed_out && result.replies.empty();
    if (attempt.reusable) keep(name, std::move(peer));
    if (!gone) return attempt.result;
  }
  peer = open(migration);
  if (peer == nullptr) return {.failure = MigrationResult::Failure::connecting, .refusal = {}, .replies = {}};
  Attempt attempt = exchange(*peer, migration);
  if (attempt.reusable) keep(name, std::move(peer));
  return attempt.result;
}

void MigrationSockets::keep(const std::string& name, std::unique_ptr<Connection> peer) {
  if (peers_.size() >= kMaxCached) {
    peers_.erase(std::ranges::min_element(peers_, {}, [](const auto& known) { return known.second->last_use; }));
  }
  peer->last_use = clock_.now();
  peers_[name] = std::move(peer);
}

void MigrationSockets::tick() {
  const Instant now = clock_.now();
  std::erase_if(peers_, [&](const auto& known) { return now - known.second->last_use > kIdleLife; });
}

}  // namespace holdfast::node
