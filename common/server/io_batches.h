// What the executor and an I/O thread send to each other. Besides InputCount, they share nothing that changes.
//
// A client's socket is known by its slot, a number that the executor uses again only after the event `closed`.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/net/transport.h"
#include "common/server/loan.h"
#include "common/server/parsed_input.h"

namespace holdfast::server {

// The executor copies at most this much output of one client to a thread before the thread has reported it as sent.
inline constexpr size_t kSendWindow = size_t{64} * 1024;

struct Order {
  enum class Kind : uint8_t {
    adopt,         // takes the batch's next socket
    read,          // allows one read of `size` bytes, so input waits in its socket while the executor is behind
    send,          // sends the batch's next `size` bytes
    lend,          // sends what the socket takes of the batch's next loan
    confirm,       // asks for the event `sent` once everything is sent
    free_buffers,  // the client is idle
    hand_back,     // asks for the transport once everything is sent
    close,
  };
  Kind kind;
  uint32_t slot;
  uint32_t size = 0;
};

// Counts a socket's `input` events, including that of a read in progress. Only its thread writes it, and the executor rarely
// reads it, so it has its own cache line.
struct alignas(64) InputCount {
  std::atomic<uint32_t> value{0};
};

struct AdoptedSocket {
  std::unique_ptr<net::Transport> transport;
  std::shared_ptr<InputCount> inputs;
};

// From the executor to a thread.
struct OrderBatch {
  void clear() {
    orders.clear();
    bytes.clear();
    loans.clear();
    sockets.clear();
  }

  std::vector<Order> orders;
  std::string bytes;
  std::vector<Loan> loans;
  std::vector<AdoptedSocket> sockets;
  OrderBatch* next = nullptr;
};

struct IoEvent {
  enum class Kind : uint8_t {
    input,        // `size` bytes from `begin` on
    sent,         // `size` more bytes have been sent, and the socket is not full
    full,         // `size` more bytes have been sent, and the socket is full
    returned,     // `size` bytes of the loan have been sent, and the thread holds nothing of it
    ended,        // the client sends no more
    failed,       // the connection is lost
    handed_back,  // the transport is the batch's number `begin`
    closed,
  };
  Kind kind;
  uint32_t slot;
  uint32_t size = 0, begin = 0;
  uint32_t first_request = 0, request_count = 0;  // of input
  uint32_t transport_bytes = 0;                   // the memory that the transport holds now
};

// From a thread to the executor.
struct EventBatch {
  static constexpr size_t kUsualCapacity = size_t{64} * 1024;

  void clear() {
    events.clear();
    used = 0;
    requests.clear();
    arguments.clear();
    transports.clear();
  }
  ParsedInput input_of(const IoEvent& event) const {
    return {.bytes = {bytes.get() + event.begin, event.size},
            .requests = {requests.data() + event.first_request, event.request_count},
            .arguments = arguments.data()};
  }

  std::vector<IoEvent> events;
  std::unique_ptr<char[]> bytes;  // does not move while any are used, because the arguments point into it
  size_t capacity = 0, used = 0;
  std::vector<ParsedRequest> requests;
  std::vector<std::string_view> arguments;
  std::vector<std::unique_ptr<net::Transport>> transports;
  EventBatch* next = nullptr;
};

}  // namespace holdfast::server
