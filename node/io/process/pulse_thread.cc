#include "node/io/process/pulse_thread.h"

#include <pthread.h>
#include <signal.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/steady_timer.hpp>

#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

Result<> PulseThread::start() {
  if (thread_.joinable()) return {};
  try {
    const boost::asio::steady_timer opens_descriptors(io_);  // on the thread, a failure would end the process
  } catch (const boost::system::system_error& error) {
    return fail("cannot create an event loop: {}", error.what());
  }
  auto thread = process::start_thread([this] {
    const memory::ThreadAccount account;
    sigset_t all;  // the executor handles all signals
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);
    process::name_thread("pulse");
    const auto work = boost::asio::make_work_guard(io_);
    io_.run();
  });
  if (!thread) return std::unexpected(std::move(thread.error()));
  thread_ = std::move(*thread);
  return {};
}

void PulseThread::stop() {
  io_.stop();
  if (thread_.joinable()) thread_.join();
}

}  // namespace holdfast::node
