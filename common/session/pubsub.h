// Channels and patterns with their subscribers. Executor thread only. Message shapes: Redis's documentation of Pub/Sub
// (arrays in RESP2, pushes in RESP3).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/session/session.h"

namespace holdfast::server {

class PubSub {
 public:
  enum class Kind : uint8_t { channel, pattern, shard };

  explicit PubSub(OutputMemory& output_memory) : output_memory_(output_memory) {}

  // Subscribe or unsubscribe, and reply to the session as SUBSCRIBE and its relatives do, even if nothing changes.
  void subscribe(Session& session, Kind kind, std::string_view name);
  void unsubscribe(Session& session, Kind kind, std::string_view name);
  // Ends all subscriptions of this kind. Replies once for each, in order of subscription, or once with null if there
  // was none.
  void unsubscribe_all(Session& session, Kind kind);
  void forget(Session& session);  // without a reply, for a client that disconnects
  // Ends all subscriptions to the shard channels that `ends` selects, because this server carries them no more. Tells each
  // client as if it had unsubscribed.
  void end_shard_channels(const std::function<bool(std::string_view channel)>& ends);

  // Return how many clients received the message.
  int64_t publish(std::string_view channel, std::string_view message);
  int64_t publish_shard(std::string_view channel, std::string_view message);
  // Returns an earlier message as the session would have received it, once for each subscription that matches.
  static std::string repeat(Session& session, bool to_shard, std::string_view channel, std::string_view message);

  // Returns the channels that have subscribers; with a `pattern`, only those that match.
  std::vector<std::string_view> channels(Kind kind, std::optional<std::string_view> pattern) const;
  size_t subscriber_count(Kind kind, std::string_view channel) const;
  size_t pattern_count() const { return patterns_.size(); }
  size_t channel_count() const { return channels_.size(); }
  size_t shard_channel_count() const { return shards_.size(); }

 private:
  struct Hash {
    using is_transparent = void;
    size_t operator()(std::string_view text) const { return std::hash<std::string_view>()(text); }
  };
  using Listeners = std::unordered_map<std::string, std::vector<Session*>, Hash, std::equal_to<>>;

  Listeners& table(Kind kind);
  const Listeners& table(Kind kind) const;
  void end(Session& session, Kind kind, const std::string& name);
  bool leave(Session& session, Kind kind, const std::string& name);
  int64_t deliver(const Listeners& listeners, std::string_view word, std::string_view channel,
                  std::string_view message);

  Listeners channels_, patterns_, shards_;
  OutputMemory& output_memory_;
};

}  // namespace holdfast::server
