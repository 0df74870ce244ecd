#include "node/sites/mesh.h"

#include <algorithm>
#include <utility>

namespace holdfast::node::sites {

// After three rounds, every site has the writes that were relayed or resent when the mesh became complete.
void Mesh::poll(bool complete, View view, Round round) {
  constexpr Round kRoundsUntilSteady = 3;
  if (std::exchange(view_, view) != view || !complete) complete_since_.reset();
  if (complete && !complete_since_) complete_since_ = round;
  steady_ = complete_since_ && round >= *complete_since_ + kRoundsUntilSteady;
}

void Mesh::link_opened(WriterId peer) { merged_.push_back({peer}); }

void Mesh::link_closed(WriterId peer) {
  if (const auto at = std::ranges::find(merged_, peer, &Written::writer); at != merged_.end()) merged_.erase(at);
  ++closed_links_;
  complete_since_.reset();
}

void Mesh::batch_merged(WriterId peer, HybridTime written) {
  std::ranges::find(merged_, peer, &Written::writer)->time = written;
}

bool Mesh::awaits(const std::vector<Written>& writes) const {
  return std::ranges::any_of(writes, [&](const Written& wanted) {
    const auto at = std::ranges::find(merged_, wanted.writer, &Written::writer);
    return at != merged_.end() && at->time < wanted.time;
  });
}

}  // namespace holdfast::node::sites
