#include "common/http/server.h"

#include <fcntl.h>
#include <pthread.h>
#include <signal.h>

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/ip/v6_only.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <iterator>
#include <list>
#include <map>
#include <mutex>
#include <thread>

#include "common/access/password.h"
#include "common/http/connection.h"
#include "common/http/credentials.h"
#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/net/encryption.h"
#include "common/net/inherited_sockets.h"
#include "common/net/socket.h"
#include "common/process/helper_thread.h"
#include "common/time/clock.h"

namespace holdfast::http {

namespace asio = boost::asio;
using asio::ip::tcp;

namespace {

// Keeps programs that this process starts from holding the port after it exits. Asio does not set this flag.
void close_on_exec(int descriptor) { ::fcntl(descriptor, F_SETFD, FD_CLOEXEC); }

// Tells live pages apart: path and query.
std::string page_name(const Request& request) {
  std::string name = request.path;
  for (const auto& [key, value] : request.query) name.append("\n").append(key).append("=").append(value);
  return name;
}

}  // namespace

// The part that runs on the HTTP thread. Both threads access only the snapshot and the passwords.
class Server::Core {
 public:
  explicit Core(ServerOptions options)
      : host_{
            .options = std::move(options),
            .admits = [this](std::string_view authorization) { return admits(authorization); },
            .answer = [this](Request request, bool anonymous) { return answer(std::move(request), anonymous); },
            .find_feed = [this](const Request& request) { return find_feed(request); },
            .beat = [this] { return beat(); },
            .takes_followers = [this] { return followers().size() < host_.options.max_followers; },
            .closed = [this](const std::shared_ptr<Connection>& connection) { std::erase(connections_, connection); }} {
  }

  Result<Endpoint> listen(const std::string& address, uint16_t port) {
    boost::system::error_code error;
    const auto ip = asio::ip::make_address(address, error);
    if (error) return fail("Could not create HTTP listening socket {}:{}: not an IP address", address, port);
    const tcp::endpoint endpoint(ip, port);
    auto acceptor = std::make_unique<tcp::acceptor>(io_);
    net::InheritedSockets* inherited = host_.options.inherited;
    auto passed = inherited != nullptr ? inherited->take(endpoint.data(), endpoint.size()) : net::OwnedDescriptor();
    if (passed.is_open()) {
      acceptor->assign(endpoint.protocol(), passed.release(), error);
    } else {
      acceptor->open(endpoint.protocol(), error);
      if (!error) close_on_exec(acceptor->native_handle());
      if (!error) acceptor->set_option(tcp::acceptor::reuse_address(true), error);
      if (!error && ip.is_v6()) acceptor->set_option(asio::ip::v6_only(true), error);
      if (!error) acceptor->bind(endpoint, error);
      if (!error) acceptor->listen(128, error);
    }
    if (error) return fail("Could not create HTTP listening socket {}:{}: {}", address, port, error.message());
    const Endpoint bound{address, acceptor->local_endpoint().port()};
    acceptors_.push_back(std::move(acceptor));
    return bound;
  }

  std::vector<int> listening_sockets() const {
    std::vector<int> sockets;
    for (const auto& acceptor : acceptors_) sockets.push_back(acceptor->native_handle());
    return sockets;
  }

  Result<> run() {
    if (host_.options.inherited == nullptr) begin_accepting();
    auto thread = process::start_thread([this] {
      const memory::ThreadAccount account;
      sigset_t all;  // the main thread handles all signals
      sigfillset(&all);
      pthread_sigmask(SIG_BLOCK, &all, nullptr);
      process::name_thread("http");
      const auto until_stopped = asio::make_work_guard(io_);
      io_.run();
    });
    if (!thread) return std::unexpected(std::move(thread.error()));
    thread_ = std::move(*thread);
    return {};
  }

  void publish(std::shared_ptr<const Snapshot> snapshot) {
    const Instant now = clock_.now();
    {
      const std::lock_guard lock(mutex_);
      snapshot_.swap(snapshot);
      published_at_ = now;
    }
    if (snapshot == nullptr && host_.options.inherited != nullptr) asio::post(io_, [this] { begin_accepting(); });
    if (followed_ && !updating_.exchange(true)) asio::post(io_, [this] { update_followers(); });
    // A large one takes long to free, for which the caller has no time.
    asio::post(io_, [old = std::move(snapshot)] {});
  }

  void set_passwords(const std::vector<std::string>& passwords) {
    std::vector<std::string> hashes;
    std::ranges::transform(passwords, std::back_inserter(hashes), access::hash_of);
    {
      const std::lock_guard lock(mutex_);
      password_hashes_.swap(hashes);
    }
    asio::post(io_, [this] {
      for (const auto& follower : followers()) follower->close_unless_admitted();
    });
  }

  void stop() {
    asio::post(io_, [this] {
      for (auto& acceptor : acceptors_) acceptor->close();
      connections_.clear();
      beat_timer_.stop();
      io_.stop();
    });
    if (thread_.joinable()) thread_.join();
  }

 private:
  void begin_accepting() {
    for (auto& acceptor : acceptors_) accept(*acceptor);
  }

  void accept(tcp::acceptor& acceptor) {
    acceptor.async_accept([this, &acceptor](boost::system::error_code error, tcp::socket socket) {
      if (!acceptor.is_open()) return;
      if (error) return accept_later(acceptor);
      close_on_exec(socket.native_handle());
      if (connections_.size() - followers().size() < host_.options.max_connections || make_room()) {
        connections_.push_back(std::make_shared<Connection>(io_, transport_for(socket.release()), host_));
        connections_.back()->start();
      }
      accept(acceptor);
    });
  }

  std::unique_ptr<net::Transport> transport_for(int fd) const {
    if (host_.options.encryption != nullptr) return host_.options.encryption->accepted(fd);
    return std::make_unique<net::SocketTransport>(fd);
  }

  // Accepts again after a delay: the process is probably out of descriptors, so accepting at once would spin.
  void accept_later(tcp::acceptor& acceptor) {
    auto timer = std::make_shared<asio::steady_timer>(io_, std::chrono::milliseconds(100));
    timer->async_wait([this, timer, &acceptor](boost::system::error_code) {
      if (acceptor.is_open()) accept(acceptor);
    });
  }

  // Closes the oldest connection that waits for a request. Returns false if every connection is being answered; the
  // caller then drops the new one.
  bool make_room() {
    const auto waiting =
        std::ranges::find_if(connections_, [](const auto& connection) { return connection->waiting(); });
    if (waiting == connections_.end()) return false;
    connections_.erase(waiting);
    return true;
  }

  // Returns the last snapshot and its age.
  std::pair<std::shared_ptr<const Snapshot>, Millis> latest() {
    const std::lock_guard lock(mutex_);
    return {snapshot_, std::chrono::duration_cast<Millis>(clock_.now() - published_at_)};
  }

  bool admits(std::string_view authorization) {
    std::unique_lock lock(mutex_);
    const std::vector<std::string> hashes = password_hashes_;
    lock.unlock();
    if (hashes.empty()) return true;
    const auto password = password_in(authorization);
    return password && access::matches_any(hashes, *password);
  }

  Response answer(Request request, bool anonymous) {
    const auto [snapshot, age] = latest();
    if (!snapshot) return error_response(503, "starting");
    request.snapshot_age = age;
    if (host_.options.explain_silence) request.silence = host_.options.explain_silence();
    return anonymous ? snapshot->answer_anonymous(std::move(request)) : snapshot->answer(std::move(request));
  }

  std::shared_ptr<Feed> find_feed(const Request& request) {
    const auto snapshot = latest().first;
    auto parts = snapshot ? snapshot->parts(request) : std::nullopt;
    if (!parts) return nullptr;
    if (feeds_.size() > host_.options.max_followers) forget_feeds();
    std::weak_ptr<Feed>& known = feeds_[page_name(request)];
    auto feed = known.lock();
    if (feed == nullptr) known = feed = std::make_shared<Feed>(request);
    feed->update(std::move(*parts));
    if (!followed_.exchange(true)) beat_later();
    return feed;
  }

  // Forgets those that nobody follows any more.
  void forget_feeds() {
    std::erase_if(feeds_, [](const auto& feed) { return feed.second.expired(); });
  }

  std::vector<std::shared_ptr<Connection>> followers() const {
    std::vector<std::shared_ptr<Connection>> found;
    std::ranges::copy_if(connections_, std::back_inserter(found),
                         [](const auto& connection) { return connection->follows(); });
    return found;
  }

  void update_followers() {
    updating_ = false;
    const auto snapshot = latest().first;
    forget_feeds();
    for (const auto& [path, known] : feeds_) {
      const auto feed = known.lock();
      if (auto parts = snapshot->parts(feed->request())) {
        feed->update(std::move(*parts));
      } else {
        feed->end();
      }
    }
    for (const auto& follower : followers()) follower->send_changes();
  }

  std::string beat() {
    return fmt::format("event: beat\ndata: {{\"now\":{},\"silent_ms\":{}}}\n\n", to_unix_ms(clock_.wall_now()),
                       latest().second.count());
  }

  void beat_later() {
    beat_timer_.start(host_.options.beat, [this] {
      const auto all = followers();
      followed_ = !all.empty();
      if (all.empty()) return;
      const std::string event = beat();
      for (const auto& follower : all) follower->send_event(event);
      beat_later();
    });
  }

  const Connection::Host host_;
  asio::io_context io_{net::kOneThread};
  std::list<std::shared_ptr<Connection>> connections_;  // oldest first
  std::vector<std::unique_ptr<tcp::acceptor>> acceptors_;
  std::map<std::string, std::weak_ptr<Feed>> feeds_;  // by path and query
  net::Timer beat_timer_{io_};
  std::thread thread_;
  SystemClock clock_;
  std::atomic<bool> followed_ = false;  // somebody may follow a live page
  std::atomic<bool> updating_ = false;  // update_followers() is on its way

  std::mutex mutex_;
  std::shared_ptr<const Snapshot> snapshot_;
  Instant published_at_;
  std::vector<std::string> password_hashes_;
};

Server::Server() = default;
Server::~Server() { stop(); }

Result<std::unique_ptr<Server>> Server::start(ServerOptions options) {
  std::unique_ptr<Server> server(new Server);
  if (options.port == 0 && !options.ephemeral) return server;
  const uint16_t port = options.ephemeral ? 0 : options.port;
  auto core = std::make_shared<Core>(options);
  for (const std::string& bind : options.binds) {
    const bool optional = bind.starts_with('-');
    auto bound = core->listen(optional ? bind.substr(1) : bind, port);
    if (bound) {
      server->endpoints_.push_back(std::move(*bound));
    } else if (!optional) {
      return std::unexpected(bound.error());
    } else {
      log::warning("{}", bound.error().text);
    }
  }
  if (server->endpoints_.empty()) return fail("Could not create HTTP listening socket: no usable http-bind address");
  server->passwords_ = options.passwords;
  core->set_passwords(options.passwords);
  if (auto running = core->run(); !running) return std::unexpected(std::move(running.error()));
  server->core_ = std::move(core);
  return server;
}

void Server::publish(std::shared_ptr<const Snapshot> snapshot) {
  if (core_) core_->publish(std::move(snapshot));
}

void Server::set_passwords(const std::vector<std::string>& passwords) {
  if (!core_ || passwords == passwords_) return;
  passwords_ = passwords;
  core_->set_passwords(passwords);
}

std::vector<int> Server::listening_sockets() const { return core_ ? core_->listening_sockets() : std::vector<int>(); }

void Server::stop() {
  if (!core_) return;
  core_->stop();
  core_.reset();
}

}  // namespace holdfast::http
