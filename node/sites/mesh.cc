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

void Mesh::link_opened(WriterId peer) {
  merged_.push_back({peer});
  seen_.push_back({peer});
}

void Mesh::link_closed(WriterId peer) {
  for (std::vector<Written>* list : {&merged_, &seen_}) {
    if (const auto at = std::ranges::find(*list, peer, &Written::writer); at != list->end()) list->erase(at);
  }
  complete_since_.reset();
}

void Mesh::left_circle(WriterId peer) {
  circle_ -= peer;
  expose();
}

void Mesh::batch_merged(WriterId peer, HybridTime written) {
  std::ranges::find(merged_, peer, &Written::writer)->time = written;
  note_seen({peer, written});
}

void Mesh::relayed(const std::vector<Written>& writes) {
  for (const Written& written : writes) note_seen(written);
}

void Mesh::note_seen(const Written& written) {
  const auto at = std::ranges::find(seen_, written.writer, &Written::writer);
  if (at != seen_.end()) at->time = std::max(at->time, written.time);
}

bool Mesh::awaits(const std::vector<Written>& writes) const {
  return std::ranges::any_of(writes, [&](const Written& wanted) {
    const auto at = std::ranges::find(merged_, wanted.writer, &Written::writer);
    return at != merged_.end() && at->time < wanted.time;
  });
}

}  // namespace holdfast::node::sites
