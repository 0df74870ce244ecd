// The addresses of one peer: which to try next, and why each one has failed.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"

namespace holdfast::node {

class PeerAddresses {
 public:
  // Requires at least one address.
  explicit PeerAddresses(std::vector<Endpoint> addresses);

  const std::vector<Endpoint>& all() const { return addresses_; }
  // Every attempt takes the next address, also after a success. A primary that has just failed is therefore tried last,
  // and one that has been replaced cannot hide its successor.
  const Endpoint& next();
  // Records why the current address has failed. The text may come from the network.
  void failed(std::string_view problem);
  void succeeded();
  // Lists the problems in a fixed order, so that the server log gets a line only when one of them changes.
  std::string problems() const;

 private:
  std::vector<Endpoint> addresses_;
  std::vector<std::string> problems_;
  size_t current_;
};

}  // namespace holdfast::node
