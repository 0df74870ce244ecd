#include "node/links/link_watches.h"

#include "node/engine/admission.h"
#include "node/engine/node.h"
#include "node/links/proxy_links.h"
#include "node/proxy/stream_record.h"

namespace holdfast::node {

namespace {

std::string record_of(const std::string& body) { return StreamRecord::begin(StreamRecord::Kind::watches) + body; }

}  // namespace

LinkWatches::LinkWatches(ProxyLinks& links, Node& node, ReplicationLog& stream)
    : links_(links), node_(node), stream_(stream), mirror_(node.keys()) {}

// A record describes the keys as they are at its place in the stream, so every earlier change must be in the stream.
bool LinkWatches::is_between_transactions() const {
  return !node_.in_transaction() && !node_.effects().envelope_open();
}

bool LinkWatches::may_send() const {
  return stream_.listening() && is_between_transactions() && !pauses_stream(node_.admission().write_status());
}

bool LinkWatches::send(const std::string& body) { return may_send() && stream_.feed_ping(record_of(body)); }

bool LinkWatches::add(link::LinkId link, uint64_t position, const Transaction& transaction, size_t first) {
  return send(mirror_.add(link, position, transaction, first));
}

void LinkWatches::inherit(link::LinkId link, link::LinkId former_link) {
  if (const auto body = mirror_.inherit(link, former_link)) send(*body);
}

void LinkWatches::hand_over() {
  if (mirror_.empty() || mirror_.handed_over() || !stream_.listening() || !is_between_transactions()) return;
  const std::string record = record_of(mirror_.list(stream_.id()));
  if (!stream_.feed_ping(record)) links_.send_record(record, false);  // FAILOVER has already stopped the pings.
}

bool LinkWatches::end_turn(bool paused) {
  if (paused) return hand_over(), false;
  const bool withdraws = mirror_.handed_over();
  if (!(withdraws || list_due_) || !may_send()) return false;
  list_due_ = !send(mirror_.list());
  return withdraws;
}

// A replica sweeps too, because a successor that runs Redis or Valkey would never delete the entries of its predecessor.
void LinkWatches::tick() {
  if (mirror_.empty() || mirror_.handed_over() || (!node_.is_replica() && !may_send())) return;
  if (const auto body = mirror_.sweep(links_.age_clock())) send(*body);
}

}  // namespace holdfast::node
