#include "node/io/sites/peer_addresses.h"

#include <algorithm>
#include <utility>

#include "node/options/site_rows.h"

namespace holdfast::node {

PeerAddresses::PeerAddresses(std::vector<Endpoint> addresses)
    : addresses_(std::move(addresses)), problems_(addresses_.size()) {}

std::vector<Endpoint> PeerAddresses::begin_dial() {
  problems_.assign(addresses_.size(), {});
  std::vector<Endpoint> order = addresses_;
  std::ranges::rotate(order, order.begin() + static_cast<ptrdiff_t>(first_));
  first_ = (first_ + 1) % addresses_.size();
  return order;
}

size_t PeerAddresses::index_of(const Endpoint& address) const {
  return std::ranges::find(addresses_, address) - addresses_.begin();
}

void PeerAddresses::failed(const Endpoint& address, std::string_view problem) {
  constexpr size_t kMaxShownBytes = 200;
  std::string& shown = problems_.at(index_of(address));
  shown = problem.substr(0, kMaxShownBytes);
  std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
}

std::string PeerAddresses::problems() const {
  std::string text;
  for (size_t i = 0; i < addresses_.size(); ++i) {
    if (problems_[i].empty()) continue;
    text += fmt::format("{}{}: {}", text.empty() ? "" : "; ", address_text(addresses_[i]), problems_[i]);
  }
  return text;
}

}  // namespace holdfast::node
