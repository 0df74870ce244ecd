// The publications that one site link still has to send.
//
// A subscriber often reads the key that a message announces, so a publication must not overtake an earlier write. Those
// that were added before a batch began therefore become due with that batch's last packet. The queue ends with its site
// link and nothing is sent again, so a publication arrives at most once.
#pragma once

#include <deque>
#include <string>

#include "node/sites/site_context.h"

namespace holdfast::node::sites {

class PublicationQueue {
 public:
  // This is Redis's default output buffer limit for a subscriber.
  static constexpr size_t kMaxBytes = size_t{32} << 20;

  PublicationQueue(SiteContext& site, ConnectionId output) : site_(site), output_(output) {}
  // Counts the unsent publications as dropped.
  ~PublicationQueue();
  PublicationQueue(const PublicationQueue&) = delete;
  PublicationQueue& operator=(const PublicationQueue&) = delete;

  // Drops the publication if the queue is already full, so its own size does not matter.
  void add(const Publication& publication);
  void begin_batch() { in_batch_ = pieces_.size(); }
  void end_batch();
  // Sends the due publications until the connection has no room.
  void send_due();

  bool empty() const { return pieces_.empty(); }
  size_t bytes() const { return bytes_; }

 private:
  // The body of one message on the site link.
  struct Piece {
    std::string encoded;
    uint64_t count = 0;
  };

  SiteContext& site_;
  const ConnectionId output_;
  std::deque<Piece> pieces_;
  size_t due_ = 0, in_batch_ = 0;  // Both count pieces from the front.
  size_t bytes_ = 0;
};

}  // namespace holdfast::node::sites
