#include "common/net/watched_descriptor.h"

#include <atomic>
#include <boost/unordered/unordered_flat_map.hpp>

#include "common/base/assert.h"
#include "common/net/asio_hooks.h"

namespace holdfast::net {
namespace {

// The watched descriptors of one event loop, by the keys under which Asio reports their events.
class Watched final : public boost::asio::execution_context::service {
 public:
  static inline boost::asio::execution_context::id id;

  explicit Watched(boost::asio::execution_context& context) : service(context) {}
  ~Watched() override { ++destroyed_; }

  // Every event needs this, and use_service() locks a mutex and searches a list, so each thread keeps its last result.
  static auto& in(boost::asio::execution_context& context) {
    thread_local struct {
      const boost::asio::execution_context* context;
      uint64_t destroyed;
      Watched* service;
    } last{};
    if (last.context != &context || last.destroyed != destroyed_) {
      last = {&context, destroyed_, &boost::asio::use_service<Watched>(context)};
    }
    return last.service->descriptors_;
  }

 private:
  void shutdown() override {}

  static inline std::atomic<uint64_t> destroyed_ = 0;  // Another loop may take the address of a destroyed one.
  boost::unordered_flat_map<uintmax_t, WatchedDescriptor*> descriptors_;
};

thread_local uintmax_t newest_key = 0;

}  // namespace

void asio_hooks::registered(boost::asio::execution_context&, uintmax_t, uintmax_t key) { newest_key = key; }

void asio_hooks::ready(boost::asio::execution_context& context, uintmax_t key, unsigned events) {
  if (events == BOOST_ASIO_HANDLER_REACTOR_WRITE_EVENT) return;
  const auto& descriptors = Watched::in(context);
  if (const auto found = descriptors.find(key); found != descriptors.end()) found->second->input_arrived();
}

bool WatchedDescriptor::watch(int fd) {
  boost::system::error_code error;
  descriptor_.assign(fd, error);  // NOLINT(bugprone-unused-return-value): only older versions also return `error`
  if (error) return false;
  key_ = std::exchange(newest_key, 0);
  HOLDFAST_ASSERT(key_ != 0);  // Otherwise Asio was compiled without the hooks, or does not use epoll.
  Watched::in(executor().context()).emplace(key_, this);
  executor().on_work_started();
  return true;
}

void WatchedDescriptor::unwatch() {
  if (!watched()) return;
  Watched::in(executor().context()).erase(key_);
  // This removes the descriptor from the epoll set. Closing it would not, while a forked child has a copy.
  (void)descriptor_.release();
  executor().on_work_finished();
}

}  // namespace holdfast::net
