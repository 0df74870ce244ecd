#include "node/sites/publication_queue.h"

#include <algorithm>

#include "node/sites/messages.h"

namespace holdfast::node::sites {

PublicationQueue::~PublicationQueue() {
  for (const Piece& piece : pieces_) site_.publications.dropped += piece.count;
}

void PublicationQueue::add(const Publication& publication) {
  // The peer delivers a piece in one go, and each publication in it may have thousands of subscribers.
  constexpr size_t kPieceBytes = size_t{64} << 10;
  if (!empty() && bytes_ >= std::min(kMaxBytes, site_.options.metadata_limit / 2)) {
    ++site_.publications.dropped;
    return;
  }
  if (pieces_.size() == in_batch_ || pieces_.back().encoded.size() >= kPieceBytes) pieces_.emplace_back();
  Piece& piece = pieces_.back();
  const size_t before = piece.encoded.size();
  put_publication(piece.encoded, publication);
  ++piece.count;
  bytes_ += piece.encoded.size() - before;
}

void PublicationQueue::end_batch() {
  due_ = in_batch_;
  send_due();
}

void PublicationQueue::send_due() {
  for (; due_ > 0 && site_.env.has_room(output_); --due_, --in_batch_) {
    const Piece& piece = pieces_.front();
    site_.send(output_, Publications{piece.encoded});
    site_.publications.sent += piece.count;
    bytes_ -= piece.encoded.size();
    pieces_.pop_front();
  }
}

}  // namespace holdfast::node::sites
