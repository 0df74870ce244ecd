// One search for a peer's primary among its addresses. Executor thread only.
//
// The attempts overlap, so that silent addresses do not use up the start wait. Only one of them sends the greeting,
// because two addresses can lead to the same primary, where a second call would replace the first.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "node/io/sites/dialed_connection.h"
#include "node/io/sites/peer_addresses.h"

namespace holdfast::node {

class PeerDial final : private DialedConnection::Events {
 public:
  // The event loop calls `wake` when the dial has failed, or its connection may have input.
  PeerDial(boost::asio::io_context& io, std::shared_ptr<PeerAddresses> addresses, DialedConnection::Options options,
           std::string greeting, std::function<void()> wake);
  PeerDial(const PeerDial&) = delete;
  PeerDial& operator=(const PeerDial&) = delete;

  // Returns null until an address has been chosen.
  DialedConnection* connection() const { return chosen_; }
  // Returns why no address has accepted the greeting, or an empty string while one still may.
  const std::string& problem() const { return problem_; }
  bool uses_only(const PeerAddresses& listed) const;
  void close();

 private:
  void try_next_address();
  void ready(DialedConnection& attempt) override;
  void failed(DialedConnection& attempt, std::string_view problem) override;
  void has_input() override { wake_(); }

  boost::asio::io_context& io_;
  const std::shared_ptr<PeerAddresses> addresses_;
  const std::vector<Endpoint> order_;
  const DialedConnection::Options options_;
  const std::string greeting_;
  const std::function<void()> wake_;
  net::Timer next_attempt_;
  std::list<DialedConnection> attempts_;
  size_t failures_ = 0;
  DialedConnection* chosen_ = nullptr;
  std::string problem_;
};

}  // namespace holdfast::node
