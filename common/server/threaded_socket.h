// A client's socket that an I/O thread owns, as the executor sees it. It behaves like a socket that does not block, but
// makes no system call: a read takes what the thread has received, and a write hands bytes to the thread as it would
// to the kernel. Executor thread only.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "common/net/stream.h"
#include "common/net/transport.h"
#include "common/server/io_batches.h"
#include "common/server/io_threads.h"
#include "common/server/loan.h"
#include "common/server/parsed_input.h"

namespace holdfast::server {

class ThreadedSocket {
 public:
  // The functions of `events` must not close the socket, and should only note what there is to do.
  ThreadedSocket(IoThreads& threads, std::unique_ptr<net::Transport> transport, net::StreamEvents& events);
  ~ThreadedSocket();
  ThreadedSocket(const ThreadedSocket&) = delete;
  ThreadedSocket& operator=(const ThreadedSocket&) = delete;

  net::Transfer read_some(std::span<char> to);
  // Returns the unread input if the thread has found requests in it, or else null. It stays valid until the turn has read
  // all clients. skip_input() counts it as read.
  const ParsedInput* parsed_input() const { return input_.requests.empty() ? nullptr : &input_; }
  net::Transfer skip_input();
  // Lets the thread read once more, and more than usual for a long unfinished request. All input must have been read.
  void wait_readable(size_t request_bytes);

  // Returns `done` if a write or a loan is possible now.
  net::IoStatus write_status() const;
  net::Transfer write_some(std::string_view bytes);
  // The thread sends as much as the socket takes at once. Then writable() is called, which must take that count.
  void lend(Loan loan);
  size_t take_sent_of_loan() { return std::exchange(sent_of_loan_, 0); }
  void wait_writable() { waits_writable_ = true; }
  bool waits_writable() const { return waits_writable_; }
  bool is_full() const { return full_; }  // the real socket, so the client is behind and not the thread
  // Returns whether the thread has sent everything, or never will. If not, writable() is called when it has.
  bool confirm_sent();

  size_t thread() const { return place_.thread; }
  void free_buffers();
  size_t memory_bytes() const;

  // Takes the socket away from the thread, once that has sent what it has. Writes wait from now on. Input that has
  // arrived by the time of the call to `receiver` must still be read here.
  using Receiver = std::function<void(std::unique_ptr<net::Transport>)>;
  void hand_back(Receiver receiver);
  bool has_input() const { return !input_.bytes.empty(); }
  bool has_undelivered_input() const { return inputs_->value != delivered_inputs_; }
  void set_failed() { after_input_ = net::IoStatus::failed; }

  // --- For IoThreads.
  void notice(const IoEvent& event, EventBatch& batch);
  // Copies unread input out of its batch.
  void keep_input() {
    if (!input_.bytes.empty() && kept_.empty()) [[unlikely]]
      input_ = {.bytes = kept_.assign(input_.bytes)};
  }

 private:
  net::Transfer consumed(size_t count);
  void wake_writer();

  IoThreads& threads_;
  net::StreamEvents& events_;
  size_t transport_bytes_;
  const std::shared_ptr<InputCount> inputs_ = std::make_shared<InputCount>();
  uint32_t delivered_inputs_ = 0;
  const IoThreads::Place place_;

  ParsedInput input_;  // unread
  std::string kept_;
  net::IoStatus after_input_ = net::IoStatus::wants_read;  // or ended, or failed
  bool reading_ = false;                                   // the thread may read
  bool sends_much_ = false;

  size_t unconfirmed_ = 0;  // copied bytes that the thread has not reported as sent
  size_t sent_of_loan_ = 0;
  bool lent_ = false, full_ = false, waits_writable_ = false;
  bool buffers_freed_ = false;
  Receiver receiver_;  // set while the socket is being handed back
};

}  // namespace holdfast::server
