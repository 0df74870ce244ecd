#include "common/server/request_input.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>

#include "common/server/client_socket.h"
#include "common/server/http_guard.h"
#include "common/server/link.h"

namespace holdfast::server {

namespace {

constexpr size_t kMinBuffer = 16 * 1024, kMinLinkBuffer = 256;
constexpr size_t kAnnouncedAtOnce = 2 * 1024 * 1024;  // of a long argument, once it has begun to come
constexpr size_t kMaxParsedAhead = 1024;              // A parsed request can take more memory than its text.
constexpr Nanos kIdle = Seconds(2);                   // an empty buffer is freed after so long (as in Redis)

}  // namespace

net::Transfer RequestInput::receive(ClientSocket& socket, Link* link) {
  const auto read = [&](std::span<char> room) {
    net::Transfer received = socket.read_some(room);
    if (link != nullptr) [[unlikely]]
      link->unwrap(received, room);
    return received;
  };
  if (begin_ < end_) end_ -= long_.begin(parser_, {buffer_.get() + begin_, bytes()});
  if (long_.receiving()) [[unlikely]] {
    const net::Transfer received = read(long_.room());
    if (received.count > 0) long_.received(received.count, parser_);
    return received;
  }
  // A direct connection needs no buffer while it can borrow from an I/O thread, so a link gets only what it needs.
  if (capacity_ < kMinBuffer && (link != nullptr || socket.is_channel()) && begin_ == end_) [[unlikely]] {
    std::array<char, kMinBuffer> chunks;
    const net::Transfer received = read(chunks);
    if (received.count > capacity_) use_buffer(std::bit_ceil(std::max(received.count, kMinLinkBuffer)));
    std::copy_n(chunks.data(), received.count, buffer_.get());
    begin_ = 0;
    end_ = received.count;
    free_of_http_ = false;
    return received;
  }
  make_room();
  const net::Transfer received =
      read({buffer_.get() + end_, std::min(capacity_ - end_, resp::LongArguments::kReadAtOnce)});
  if (received.count == 0) return received;
  end_ += received.count;
  free_of_http_ = false;
  peak_ = std::max(peak_, bytes());
  return received;
}

bool RequestInput::borrow(const ParsedInput& input) {
  if (begin_ < end_ || !long_.empty()) return false;
  borrowed_ = input.bytes.data();
  begin_ = 0;
  end_ = input.bytes.size();
  waiting_ = input.requests;
  arguments_ = input.arguments;
  free_of_http_ = true;
  return true;
}

void RequestInput::copy_borrowed() {
  const std::string_view rest = received();
  borrowed_ = nullptr;
  waiting_ = {};
  if (rest.size() > capacity_) use_buffer(std::max(rest.size(), kMinBuffer));
  rest.copy(buffer_.get(), rest.size());
  begin_ = 0;
  end_ = rest.size();
}

// Makes room for at least one read: moves the rest to the front, or else doubles the buffer or adds what a long
// argument still needs, but at least a quarter. Each step is a copy, so there are few. But an announced argument may
// never come, so a very large one gets all its room only after a part of it has arrived.
void RequestInput::make_room() {
  if (begin_ == end_) {
    begin_ = end_ = 0;
    if (capacity_ == 0) use_buffer(kMinBuffer);
    return;
  }
  if (end_ < capacity_ && capacity_ - end_ >= kMinBuffer / 4) return;
  const size_t pending = bytes();
  if (begin_ >= capacity_ / 2) {
    std::memmove(buffer_.get(), buffer_.get() + begin_, pending);
  } else {
    const size_t needed = std::max(parser_.announced(), capacity_) + kMinBuffer;
    const size_t most = std::max(capacity_ * 8, kAnnouncedAtOnce);
    const size_t announced = std::max(needed < most * 2 ? needed : most, capacity_ + capacity_ / 4);
    const size_t larger = parser_.announced() == 0 ? capacity_ * 2 : announced;
    const auto former = std::move(buffer_);
    const size_t begin = begin_;
    use_buffer(larger);
    std::memcpy(buffer_.get(), former.get() + begin, pending);
  }
  begin_ = 0;
  end_ = pending;
}

void RequestInput::use_buffer(size_t bytes) {
  buffer_ = bytes == 0 ? nullptr : std::make_unique_for_overwrite<char[]>(bytes);
  capacity_ = bytes;
  begin_ = end_ = 0;
}

// Stops when `parsed` is full if the input is already known to be free of HTTP.
RequestInput::Batch RequestInput::parse(std::span<ParsedRequest> parsed, resp::RequestLimits limits,
                                        bool authenticated) {
  keep();
  Batch batch;
  size_t at = begin_;
  size_t unparsed = end_;  // an HTTP request may be from here on
  later_.clear();
  parser_.begin_batch();
  while (at < end_ && (batch.count < parsed.size() || !free_of_http_)) {
    const auto status = parser_.parse_next({buffer_.get() + at, end_ - at}, limits);
    if (status != resp::RequestParser::Status::request) {
      batch.malformed = status == resp::RequestParser::Status::error;
      if (parser_.was_inline()) unparsed = at;
      break;
    }
    const ParsedRequest request{parser_.first_argument(), parser_.args().size(), at + parser_.consumed()};
    if (batch.count < parsed.size()) {
      parsed[batch.count++] = request;
    } else {
      later_.push_back(request);
      if (later_.size() == kMaxParsedAhead && !parser_.was_inline()) {
        unparsed = request.end;
        break;
      }
    }
    // An inline request's words are kept only until the next one is parsed.
    if (parser_.was_inline() || !authenticated) {
      unparsed = at;
      break;
    }
    at = request.end;
    if (!long_.empty()) {
      unparsed = at;
      break;
    }
  }
  if (unparsed < end_ && !free_of_http_) {
    if (unparsed == begin_ && begins_tls({buffer_.get() + unparsed, end_ - unparsed})) {
      parse_again();
      return {.tls = true};
    }
    limits.authenticated = true;
    if (holds_http({buffer_.get() + unparsed, end_ - unparsed}, limits)) {
      parse_again();
      return {.http = true};
    }
  }
  free_of_http_ = true;
  waiting_ = later_;
  arguments_ = parser_.batch_args();
  return batch;
}

std::span<const ParsedRequest> RequestInput::next_parsed() {
  const auto next = waiting_.first(std::min(kBatch, waiting_.size()));
  waiting_ = waiting_.subspan(next.size());
  return next;
}

void RequestInput::parse_again() {
  long_.empty() ? parser_.rewind() : parser_.repeat();
  waiting_ = {};
}

void RequestInput::tend(Nanos idle) {
  if (begin_ == end_ && capacity_ > 0) {
    const bool too_large = capacity_ > 2 * kMinBuffer && peak_ < capacity_ / 2;
    if (idle > kIdle || too_large) {
      use_buffer(idle > kIdle ? 0 : std::max(kMinBuffer, peak_));
      parser_.release_memory();
      std::vector<ParsedRequest>().swap(later_);
    }
  }
  peak_ = bytes();
}

void RequestInput::clear() {
  borrowed_ = nullptr;
  use_buffer(0);
  long_.clear();
  parse_again();
  parser_ = {};
}

}  // namespace holdfast::server
