// A blocking connection for many commands at a time, and for values of any size. Unlike a RespLink, it also reaches a Unix
// socket, and hands its replies over without copying them.
#pragma once

#include <initializer_list>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/net/encryption.h"
#include "common/net/transport.h"
#include "common/resp/reply.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::cli {

using Replies = std::vector<resp::Reply>;

class CommandBatch {
 public:
  CommandBatch() = default;
  explicit CommandBatch(std::initializer_list<std::string_view> command) { add(command); }

  void add(std::initializer_list<std::string_view> command) { add(std::span(command.begin(), command.end())); }
  void add(std::span<const std::string_view> command);

  size_t size() const { return size_; }
  std::string_view bytes() const { return bytes_; }

 private:
  std::string bytes_;
  size_t size_ = 0;
};

class Pipeline {
 public:
  static Result<Pipeline> connect(const Endpoint& address, net::Encryption* encryption);
  static Result<Pipeline> connect_to_socket(const std::string& directory, std::string_view name);

  // Returns a reply for each command. It fails with ETIMEDOUT if no byte moves for `patience`, unless that is 0, and with
  // EINTR if the user interrupts it. After a failure, the connection is of no further use.
  Result<Replies> exchange(const CommandBatch& commands, Seconds patience);

 private:
  explicit Pipeline(std::unique_ptr<net::Transport> transport);

  Result<> take_replies(Replies& replies);

  std::unique_ptr<net::Transport> transport_;
  std::unique_ptr<resp::ReplyParser> parser_;
  std::string input_;
};

}  // namespace holdfast::sentinel::cli
