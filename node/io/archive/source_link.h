// A replication link of the archiver: the handshake, the payload of a full sync, and the stream. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "common/net/connector.h"
#include "common/net/stream.h"
#include "node/replication/payload_reader.h"
#include "node/replication/replica_handshake.h"

namespace holdfast::node {

class SourceLink final : private net::StreamEvents {
 public:
  // An error from a handler ends the link. No handler may destroy it.
  struct Handlers {
    std::function<Result<>(const HistoryPosition& at)> resumed{};
    std::function<void()> full_sync_begins{};
    std::function<Result<>(std::string_view bytes)> payload{};
    std::function<Result<>(const HistoryPosition& at)> payload_ends{};
    std::function<Result<>(std::string_view bytes)> stream{};
  };
  enum class Phase : uint8_t { handshake, payload, stream };

  SourceLink(boost::asio::io_context& io, const Clock& clock, const Endpoint& node, net::Encryption* encryption,
             const HandshakeSettings& settings, Handlers handlers);
  ~SourceLink();
  SourceLink(const SourceLink&) = delete;
  SourceLink& operator=(const SourceLink&) = delete;

  // Call it once a second. Without `tell_offset`, the node sees a replica that is alive but has received nothing.
  void keep_alive(bool tell_offset);
  void drain();  // Reads what has arrived.

  const Endpoint& node() const { return node_; }
  Phase phase() const { return phase_; }
  // Is set once the link is over. With `payload_only`, that is also so after the payload, in the phase `stream`.
  const std::optional<Error>& ended() const { return ended_; }

 private:
  void readable() override;
  void writable() override { send(""); }
  Result<> take(std::string_view bytes);
  Result<> take_handshake(std::string_view& bytes);
  Result<> take_payload(std::string_view& bytes);
  void acknowledge(int64_t offset);
  void send(std::string_view bytes);
  void end(Error error);

  const Clock& clock_;
  const Endpoint node_;
  const Handlers handlers_;
  const bool payload_only_;
  ReplicaHandshake handshake_;
  PayloadReader payload_;
  HistoryPosition position_;
  Phase phase_ = Phase::handshake;
  Instant heard_;
  std::string line_, output_, buffer_;
  std::optional<Error> ended_;
  std::shared_ptr<net::Connector> connector_;
  std::unique_ptr<net::Stream> stream_;
};

}  // namespace holdfast::node
