// Sends to several sockets with one system call, through io_uring. One thread only.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <string_view>

struct io_uring;

namespace holdfast::net {

class SendBatch {
 public:
  SendBatch();
  ~SendBatch();
  SendBatch(const SendBatch&) = delete;
  SendBatch& operator=(const SendBatch&) = delete;

  // Returns false if the kernel lacks io_uring or forbids it, as most container runtimes do. The first call sets it up.
  bool available();

  struct Output {
    int fd = -1;
    std::string_view bytes;  // empty: the sender does not take part
  };
  // Sends each sender's output_for_batch() without waiting for a socket, and calls sent_in_batch(count) if the socket has
  // taken any of it. This is only a shortcut, and may send nothing. Afterwards each sender must send what is left in the
  // ordinary way, which also finds out whether its socket is full or has failed.
  template <class Pointers>
  void send(const Pointers& senders) {
    if (senders.size() < kMinSenders) return;
    std::array<typename Pointers::value_type, kCapacity> added;
    for (auto next = senders.begin(); next != senders.end() && available();) {
      size_t count = 0;
      for (; next != senders.end() && count < kCapacity; ++next) {
        const Output output = (*next)->output_for_batch();
        if (output.bytes.empty()) continue;
        add(count, output);
        added[count++] = *next;
      }
      if (count > 0) submit(count);
      for (size_t i = 0; i < count; ++i) {
        if (sent_[i] > 0) added[i]->sent_in_batch(sent_[i]);
      }
    }
  }

 private:
  static constexpr size_t kMinSenders = 8;  // A smaller batch saves nothing.
  static constexpr size_t kCapacity = 64;

  void add(size_t number, const Output& output);
  void submit(size_t count);
  void close_ring();

  std::unique_ptr<io_uring> ring_;
  bool tried_ = false;
  std::array<size_t, kCapacity> sent_{};
};

}  // namespace holdfast::net
