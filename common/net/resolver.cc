#include "common/net/resolver.h"

#include <fmt/format.h>
#include <netdb.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/post.hpp>
#include <csignal>
#include <cstring>
#include <deque>
#include <map>
#include <mutex>
#include <optional>
#include <system_error>
#include <thread>

#include "common/log/log.h"
#include "common/net/timer.h"

namespace holdfast::net {

namespace {

// Blocks all signals in this thread while it exists.
class BlockedSignals {
 public:
  BlockedSignals() {
    sigset_t all;
    sigfillset(&all);
    (void)::pthread_sigmask(SIG_BLOCK, &all, &before_);
  }
  ~BlockedSignals() { (void)::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

// The lookups of one event loop.
class Lookups final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  struct Request {
    std::weak_ptr<bool> wanted;
    Resolver::Done done;
  };

  explicit Lookups(boost::asio::io_context& io) : boost::asio::io_context::service(io) {}

  void add(const std::string& name, const Resolver::Query& query, Request request) {
    const auto [entry, is_new] = lookups_.try_emplace(name, Lookup{query, make_work_guard(get_io_context()), {}});
    std::vector<Request>& requests = entry->second.requests;
    if (requests.size() == requests.capacity()) {
      std::erase_if(requests, [](const Request& each) { return each.wanted.expired(); });
    }
    requests.push_back(std::move(request));
    if (is_new) waiting_.push_back(name);
    start_waiting();
  }

 private:
  struct Lookup {
    Resolver::Query query;
    boost::asio::executor_work_guard<boost::asio::io_context::executor_type> keeps_loop_running;
    std::vector<Request> requests;
  };
  // A thread may outlive the event loop.
  struct Mailbox {
    std::mutex mutex;
    bool open = true;
  };

  void start_waiting() {
    for (; !waiting_.empty() && lookups_.size() - waiting_.size() < Resolver::kMaxThreads; waiting_.pop_front()) {
      start(waiting_.front());
    }
  }

  void start(const std::string& name) try {
    const BlockedSignals inherited_by_the_thread;
    std::thread([this, mailbox = mailbox_, name, query = lookups_.at(name).query] {
      Resolver::Addresses addresses = query(name);
      const std::scoped_lock lock(mailbox->mutex);
      if (mailbox->open) finish_later(name, std::move(addresses));
    }).detach();
  } catch (const std::system_error& error) {
    finish_later(name, fail("cannot start a thread: {}", error.what()));
  }

  void finish_later(const std::string& name, Resolver::Addresses addresses) {
    boost::asio::post(get_io_context().get_executor(), [this, name, addresses = std::move(addresses)] {
      const auto finished = lookups_.extract(name);
      start_waiting();
      for (const Request& request : finished.mapped().requests) {
        if (!request.wanted.expired()) request.done(addresses);
      }
    });
  }

  void shutdown() override {
    {
      const std::scoped_lock lock(mailbox_->mutex);
      mailbox_->open = false;
    }
    lookups_.clear();
  }

  std::map<std::string, Lookup> lookups_;  // running or waiting
  std::deque<std::string> waiting_;
  const std::shared_ptr<Mailbox> mailbox_ = std::make_shared<Mailbox>();
};

// The last results of one event loop, for Resolver::locate().
class KnownNames final : public boost::asio::io_context::service {
 public:
  static inline boost::asio::io_context::id id;

  explicit KnownNames(boost::asio::io_context& io) : boost::asio::io_context::service(io) {}

  void locate(const std::string& name, const Resolver::Query& query, Lookups::Request request) {
    Name& known = refresh(name, query, Resolver::kFresh);
    if (known.addresses.empty()) return lookups().add(name, query, std::move(request));
    known.waiting.push_back(std::move(request));
    if (known.lookup == nullptr || known.failing) serve(known);
  }

  struct Name {
    explicit Name(boost::asio::io_context& io) : patience(io) {}

    std::vector<boost::asio::ip::address> addresses;
    std::shared_ptr<bool> lookup;  // null unless one is in progress
    std::vector<Lookups::Request> waiting;
    Timer patience;
    Instant used;
    std::optional<Instant> checked, warned;
    bool failing = false;  // Requests do not wait for the next lookup.
  };

  Name& refresh(const std::string& name, const Resolver::Query& query, Nanos max_age) {
    const Instant now = clock_.now();
    if (!names_.contains(name)) make_room();
    Name& known = names_.try_emplace(name, get_io_context()).first->second;
    known.used = now;
    if (known.lookup != nullptr || (known.checked && now - *known.checked < max_age)) return known;
    known.lookup = std::make_shared<bool>();
    lookups().add(name, query, {known.lookup, [this, name](const Resolver::Addresses& found) { finish(name, found); }});
    if (!known.addresses.empty()) {
      known.patience.start(Resolver::kPatience, [this, name] { fall_back(name, "the name server is slow or silent"); });
    }
    return known;
  }

  Resolver::Remembered remembered() const {
    Resolver::Remembered all;
    for (const auto& [name, known] : names_) {
      for (const auto& address : known.addresses) all[name].push_back(address.to_string());
    }
    return all;
  }

  void remember(const std::string& name, const std::vector<std::string>& addresses) {
    const auto [entry, is_new] = names_.try_emplace(name, get_io_context());
    if (!is_new) return;
    for (const std::string& text : addresses) {
      boost::system::error_code invalid;
      const auto address = boost::asio::ip::make_address(text, invalid);
      if (!invalid) entry->second.addresses.push_back(address);
    }
  }

 private:
  static constexpr size_t kMaxNames = 1024;
  static constexpr Seconds kWarningPause{60};

  Lookups& lookups() { return boost::asio::use_service<Lookups>(get_io_context()); }

  void make_room() {
    if (names_.size() < kMaxNames) return;
    const auto oldest = std::ranges::min_element(names_, {}, [](const auto& entry) { return entry.second.used; });
    serve(oldest->second);
    names_.erase(oldest);
  }

  void finish(const std::string& name, const Resolver::Addresses& found) {
    Name& known = names_.at(name);
    known.lookup.reset();
    known.patience.stop();
    if (!found && known.addresses.empty()) return;
    known.checked = clock_.now();
    if (!found) return fall_back(name, found.error().text);
    known.addresses = *found;
    known.failing = false;
    serve(known);
  }

  void fall_back(const std::string& name, std::string_view problem) {
    Name& known = names_.at(name);
    known.failing = true;
    serve(known);
    if (known.warned && clock_.now() - *known.warned < kWarningPause) return;
    known.warned = clock_.now();
    log::warning("The DNS lookup of {} has failed: {}. New connections use its last address, {}, until DNS recovers.",
                 name, problem, known.addresses.front().to_string());
  }

  void serve(Name& known) {
    boost::asio::post(get_io_context().get_executor(),
                      [requests = std::exchange(known.waiting, {}), addresses = Resolver::Addresses(known.addresses)] {
                        for (const Lookups::Request& request : requests) {
                          if (!request.wanted.expired()) request.done(addresses);
                        }
                      });
  }

  void shutdown() override { names_.clear(); }

  SystemClock clock_;
  std::map<std::string, Name> names_;
};

}  // namespace

Resolver::Addresses Resolver::ask_system(const std::string& name) {
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  if (const int code = ::getaddrinfo(name.c_str(), nullptr, &hints, &found); code != 0) {
    return fail("{}", ::gai_strerror(code));
  }
  std::vector<boost::asio::ip::address> addresses;
  for (const addrinfo* each = found; each != nullptr; each = each->ai_next) {
    boost::asio::ip::tcp::endpoint endpoint;
    if (each->ai_addrlen > endpoint.capacity()) continue;
    std::memcpy(endpoint.data(), each->ai_addr, each->ai_addrlen);
    addresses.push_back(endpoint.address());
  }
  ::freeaddrinfo(found);
  if (addresses.empty()) return fail("the name has no IP address");
  return addresses;
}

void Resolver::look_up(const std::string& name, Done done) {
  if (wanted_ == nullptr) wanted_ = std::make_shared<bool>();
  boost::asio::use_service<Lookups>(io_).add(name, query_, {wanted_, std::move(done)});
}

void Resolver::locate(const std::string& name, Done done) {
  if (wanted_ == nullptr) wanted_ = std::make_shared<bool>();
  boost::asio::use_service<KnownNames>(io_).locate(name, query_, {wanted_, std::move(done)});
}

void Resolver::prefetch(const std::string& host) {
  boost::system::error_code not_numeric;
  (void)boost::asio::ip::make_address(host, not_numeric);
  if (not_numeric) boost::asio::use_service<KnownNames>(io_).refresh(host, query_, kPrefetchPeriod);
}

Resolver::Remembered Resolver::remembered() const { return boost::asio::use_service<KnownNames>(io_).remembered(); }

void Resolver::remember(const Remembered& names) {
  for (const auto& [name, addresses] : names) boost::asio::use_service<KnownNames>(io_).remember(name, addresses);
}

}  // namespace holdfast::net
