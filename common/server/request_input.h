// Input of a client that is not executed yet: one buffer, parsed in place.
//
// The buffer grows only as bytes arrive, and is freed when the client is idle. Arguments of 4 MB or more lie beside it
// (common/resp/long_arguments.h), and a request that has any is parsed alone. All requests that have arrived are
// parsed before the first of them is executed: so none is executed if an HTTP request is among them (http_guard.h), and
// the handler can prefetch what they will touch. Requests that an I/O thread has parsed are executed where they lie,
// without a copy. Executor thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/net/transport.h"
#include "common/resp/long_arguments.h"
#include "common/resp/request_parser.h"
#include "common/server/parsed_input.h"
#include "common/session/request_handler.h"
#include "common/time/clock.h"

namespace holdfast::server {

class ClientSocket;
class Link;

class RequestInput {
 public:
  static constexpr size_t kBatch = RequestHandler::kMaxPrefetched;

  // Makes room in the buffer and reads once. With a `link`, the read may bring no input although bytes have moved.
  net::Transfer receive(ClientSocket& socket, Link* link);
  // Uses this input where it lies, and next_parsed() returns its requests. Returns false if earlier input is left, which
  // these bytes may continue.
  bool borrow(const ParsedInput& input);
  // Copies what is left of borrowed input into the buffer. Must be called before that input's memory is used again.
  void keep() {
    if (borrowed_ != nullptr) copy_borrowed();
  }

  struct Batch {
    size_t count = 0;        // 0: no complete request has arrived
    bool malformed = false;  // what follows is not a request: error() says why
    bool http = false;       // the input has an HTTP request: execute none of it
    bool tls = false;        // the client begins a TLS handshake
  };
  // Parses all requests and puts the first ones into `parsed` (kBatch at most); next_parsed() returns the others.
  // Parses one at a time for a client that is not authenticated: logging in changes the limits of what follows.
  Batch parse(std::span<ParsedRequest> parsed, resp::RequestLimits limits, bool authenticated);
  // Return whether parse() found more requests than its batch, and the next of them, kBatch at most.
  bool has_parsed() const { return !waiting_.empty(); }
  std::span<const ParsedRequest> next_parsed();
  // Forgets requests that are parsed and not executed; parse() finds them again.
  void parse_again();

  // Valid until the next parse(), receive(), keep() or parse_again().
  std::span<const std::string_view> arguments(const ParsedRequest& parsed) const {
    return {arguments_ + parsed.first, parsed.count};
  }
  // Returns how many bytes the next request has.
  size_t bytes_of(const ParsedRequest& next) const {
    const size_t bytes = next.end - begin_;
    return long_.empty() ? bytes : bytes + long_.whole_bytes();
  }
  void executed(const ParsedRequest& parsed) {
    begin_ = parsed.end;
    if (!long_.empty()) [[unlikely]]
      long_.clear();
  }
  // Returns the long arguments of the request that is executed: it may take them over.
  std::span<memory::MutableText> long_texts() { return long_.texts(); }
  const std::string& error() const { return parser_.error(); }

  size_t bytes() const { return end_ - begin_; }  // without long arguments
  std::string_view received() const { return {(borrowed_ != nullptr ? borrowed_ : buffer_.get()) + begin_, bytes()}; }
  // Returns what an unfinished request takes, as far as its length is known.
  size_t needed_bytes() const { return std::max(bytes(), parser_.announced()) + long_.whole_bytes(); }
  size_t unparsed_bytes() const { return bytes() - parser_.parsed_ahead() + long_.bytes(); }
  size_t buffer_bytes() const { return std::max(capacity_, end_) + long_.memory_bytes(); }

  // Frees memory that a client does not need after being idle for so long. To be called now and then.
  void tend(Nanos idle);
  // Drops all input and frees its memory.
  void clear();

 private:
  void make_room();
  void copy_borrowed();
  void use_buffer(size_t bytes);

  std::unique_ptr<char[]> buffer_;
  const char* borrowed_ = nullptr;  // if set, `begin_` and `end_` refer to it
  size_t capacity_ = 0, begin_ = 0, end_ = 0;
  size_t peak_ = 0;  // most bytes waiting since tend() looked last
  resp::RequestParser parser_;
  resp::LongArguments long_;                     // of the first request in the buffer
  std::vector<ParsedRequest> later_;             // behind the batch
  std::span<const ParsedRequest> waiting_;       // of those or of borrowed ones, and not yet handed over
  const std::string_view* arguments_ = nullptr;  // the parser's, or borrowed
  bool free_of_http_ = false;
};

}  // namespace holdfast::server
