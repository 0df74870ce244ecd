// Prefetches what a batch of requests, a pipeline or one request each of several clients, will touch. The steps for a
// request depend on one another, so each step is done for all requests together, and their waits for memory overlap.
// Keeps the rows and hashes that it finds for the requests' execution. Executor thread only.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string_view>

#include "common/server/server.h"
#include "node/engine/call.h"

namespace holdfast::node {

class Prefetcher {
 public:
  Prefetcher(Keyspace& keys, const CommandTable& table) : keys_(keys), table_(table) {}

  using Upcoming = server::RequestHandler::Upcoming;
  // Replaces the former batch. Takes RequestHandler::kMaxPrefetched requests at most.
  void prefetch(std::span<const Upcoming> requests);

  // What prefetching has found out about a request.
  struct Known {
    uint64_t client = 0;
    CommandTable::Entry* command = nullptr;  // null: not known
    KnownHashes hashes;
  };
  // Returns an empty Known for RequestHandler::kAlone, and if another client's batch has replaced this one, which
  // happens when a command lets other clients be served (loading).
  const Known& find(const server::Session& session, size_t number) const {
    return batch_[batch_[number].client == session.id ? number : server::RequestHandler::kAlone];
  }

 private:
  void prefetch_objects(std::span<const Upcoming> requests, std::span<const Entry* const> entries);
  void prefetch_site_metadata(std::span<const Upcoming> requests);

  Keyspace& keys_;
  const CommandTable& table_;
  std::array<Known, server::RequestHandler::kAlone + 1> batch_;  // the last one stays empty
};

}  // namespace holdfast::node
