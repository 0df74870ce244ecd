// Sends and merges the packets of one site link, once both primaries have agreed to link.
#pragma once

#include <optional>
#include <string_view>
#include <vector>

#include "node/sites/lag_meter.h"
#include "node/sites/pairing.h"
#include "node/sites/publication_queue.h"
#include "node/sites/site_context.h"

namespace holdfast::node::sites {

class Exchange {
 public:
  struct Reception {
    bool taken = true;          // If not, the packet must be offered again.
    std::string_view obstacle;  // a static text that says why the peer's writes are delayed
  };

  // The peer's name and the meter must outlive the exchange.
  Exchange(SiteContext& site, std::string_view peer, const ConnectionPair& pair, LagMeter& lag);
  ~Exchange();
  Exchange(const Exchange&) = delete;
  Exchange& operator=(const Exchange&) = delete;

  // Sends at most one packet, and returns whether there is more to send immediately.
  bool send();
  // Fails if the site link must close.
  Result<Reception> receive(const Packet& packet);

  PublicationQueue& publications() { return publications_; }
  const PublicationQueue& publications() const { return publications_; }
  // Makes the next batch a scan of all metadata, with all reports.
  void resend();

  // Returns whether the peer's writes are arriving as it makes them.
  bool is_working() const;
  bool can_continue() const { return !awaited_.empty() && !site_.mesh.awaits(awaited_); }
  bool peer_mesh_is_steady() const { return peer_mesh_is_steady_; }
  // See pruning.h for these two.
  bool is_in_circle() const { return is_in_circle_; }
  // Returns a time before which the peer has confirmed this site's changes.
  HybridTime confirmed() const { return confirmed_; }
  bool caught_up() const { return caught_up_; }
  bool has_unsent() const {
    return !outbox_.empty() || !publications_.empty() || flushes_version_ != site_.flushes_version;
  }
  size_t outbox_bytes() const { return outbox_.memory(); }

 private:
  // A batch of the peer, which is confirmed once this site's saves up to then are durable.
  struct MergedBatch {
    HybridTime sent = 0;
    uint64_t saves = 0;
  };

  bool track_room();
  void begin_batch(bool has_new_reports);
  Routing routing(const Packet& packet) const;
  Confirmation confirmation(bool ends_batch);
  void take_confirmation(const Packet& packet);
  Result<> check(const Packet& packet) const;
  bool waits_for_earlier_writes(const Packet& packet);
  Reception merge_if_possible(const Packet& packet);
  void merge(const Packet& packet);
  void merge_flushes(const Flushes& flushes);
  void note_progress(const Packet& packet);

  SiteContext& site_;
  const std::string_view peer_;
  const ConnectionId output_;
  const WriterId peer_writer_;
  const uint64_t version_;
  LagMeter& lag_;
  const Instant started_;
  Outbox outbox_;
  PublicationQueue publications_{site_, output_};
  Round batch_round_;  // in which the last batch began
  Reports batch_reports_;
  Flushes batch_flushes_;
  TermEnds sent_term_ends_;
  std::vector<Received> sent_received_;
  std::vector<Written> peer_has_received_;
  bool batch_is_probe_ = false;
  uint64_t reports_version_ = 0, flushes_version_ = 0;
  Instant heartbeat_at_;
  HybridTime latest_sent_ = 0;  // the highest clock in a packet other than a heartbeat
  bool owes_acknowledgement_ = false;
  bool caught_up_ = false;
  HybridTime batch_written_ = 0;  // this writer's last write before the batch
  bool is_in_circle_ = true;
  Instant had_room_at_;
  Confirmation batch_confirmation_;  // the times for the end of the batch
  // The exposures of the mesh when the batch began, and when the last complete one did.
  std::optional<uint64_t> batch_exposures_, sent_exposures_;
  std::optional<MergedBatch> unconfirmed_;
  HybridTime confirmed_ = 0;
  Instant received_at_;
  std::optional<Instant> out_of_order_since_;
  std::vector<Written> awaited_;  // by the packet that was not taken
  std::vector<Written> last_missing_;
  bool peer_mesh_is_steady_ = false;
};

}  // namespace holdfast::node::sites
