#include "node/io/sites/peer_addresses.h"

#include <algorithm>
#include <utility>

#include "node/options/site_rows.h"

namespace holdfast::node {

PeerAddresses::PeerAddresses(std::vector<Endpoint> addresses)
    : addresses_(std::move(addresses)), problems_(addresses_.size()), current_(addresses_.size() - 1) {}

const Endpoint& PeerAddresses::next() {
  current_ = (current_ + 1) % addresses_.size();
  return addresses_[current_];
}

void PeerAddresses::failed(std::string_view problem) {
  constexpr size_t kMaxShownBytes = 200;
  problems_[current_] = problem.substr(0, kMaxShownBytes);
  std::ranges::replace_if(problems_[current_], [](char c) { return c < ' ' || c > '~'; }, '?');
}

void PeerAddresses::succeeded() { problems_.assign(addresses_.size(), {}); }

std::string PeerAddresses::problems() const {
  std::string text;
  for (size_t i = 0; i < addresses_.size(); ++i) {
    if (problems_[i].empty()) continue;
    text += fmt::format("{}{}: {}", text.empty() ? "" : "; ", format_site_address(addresses_[i]), problems_[i]);
  }
  return text;
}

}  // namespace holdfast::node
