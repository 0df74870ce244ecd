#include "common/net/send_batch.h"

#include <liburing.h>
#include <sys/socket.h>

#include <algorithm>
#include <utility>

#include "common/base/optional_calls.h"

namespace holdfast::net {

SendBatch::SendBatch() = default;

SendBatch::~SendBatch() { close_ring(); }

bool SendBatch::available() {
  if (!std::exchange(tried_, true) && may_call(OptionalCall::io_uring_setup)) {
    ring_ = std::make_unique<io_uring>();
    // Kernels that know this flag (5.18) also complete a send with MSG_DONTWAIT within the call that submits it.
    if (::io_uring_queue_init(kCapacity, ring_.get(), IORING_SETUP_SUBMIT_ALL) != 0) ring_.reset();
  }
  return ring_ != nullptr;
}

void SendBatch::close_ring() {
  if (ring_ != nullptr) ::io_uring_queue_exit(ring_.get());
  ring_.reset();
}

void SendBatch::add(size_t number, const Output& output) {
  io_uring_sqe* send = ::io_uring_get_sqe(ring_.get());
  ::io_uring_prep_send(send, output.fd, output.bytes.data(), output.bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  ::io_uring_sqe_set_data64(send, number);
  sent_[number] = 0;
}

void SendBatch::submit(size_t count) {
  const int submitted = ::io_uring_submit(ring_.get());
  for (int done = 0; done < submitted;) {
    io_uring_cqe* result = nullptr;
    if (::io_uring_wait_cqe(ring_.get(), &result) != 0) continue;  // interrupted by a signal
    sent_[result->user_data] = static_cast<size_t>(std::max(result->res, 0));
    ::io_uring_cqe_seen(ring_.get(), result);
    ++done;
  }
  // A later call would send the rest a second time, after the caller has sent it in the ordinary way.
  if (std::cmp_not_equal(submitted, count)) close_ring();
}

}  // namespace holdfast::net
