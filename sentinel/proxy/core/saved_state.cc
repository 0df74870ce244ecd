// The state of the proxy's machines that a new process takes over. Other releases read these fields, so follow the rules
// in sentinel/proxy/core/fields.h when you change them.
#include "sentinel/proxy/core/saved_state.h"

#include "sentinel/proxy/core/outage.h"
#include "sentinel/proxy/core/primary_locator.h"
#include "sentinel/proxy/core/proxied_client.h"
#include "sentinel/proxy/core/replica_chooser.h"
#include "sentinel/proxy/core/slow_reads.h"
#include "sentinel/proxy/core/waiting_room.h"

namespace holdfast::sentinel::proxy {

// --- A client. One that has ended or is being drained stays in the old process.

void ProxiedClient::describe(Fields& field) {
  field("state", state_);
  field("read_only", read_only_);
  field("may_relay", may_relay_);
  field("accepted", accepted_);
  field("raw", raw_);
  field("site_link", site_link_);
  field("pinned", pinned_);
  field("blamed", blamed_);
  field("input_ended", input_ended_);
  field("end_sent", end_sent_);
  field("must_acknowledge", must_acknowledge_);
  field("caught_up", caught_up_);

  field("keep", keep_);
  field("answered", answered_);
  field("sent", sent_);
  field("received", received_);
  field("next", next_);
  field("link_bytes", link_bytes_);
  field("window", window_);
  field("input", input_);
  field("replayed_notes", replayed_notes_);
  field("partial", partial_);
  field("to_client", to_client_);
  field("to_node", to_node_);
  field("arriving", arriving_);
  field("streams_input", streams_input_);

  field("reported_frames", reported_frames_);
  field("former_link", former_delivery_.link);
  field("former_frames", former_delivery_.frames);
  field("claim", claim_);
  field("tag", tag_);
  field("client_id", client_id_);
  field("busy_patience_ms", busy_patience_);
  field("quarantined", quarantined_);
  field("blame", blame_);
  field("notes", notes_);
  field("note_bytes", note_bytes_);

  field("held_since", held_since_);
  field("paused_since", paused_since_);
  field("gave_up_after_ns", gave_up_after_);
  field("waiting_since", waiting_since_);
  field("recorded_frames", recorded_frames_);
  field("last_error", last_error_);

  field.require("state", state_ < State::ended);
  if (state_ == State::relayed) return field.require("answered", answered_ == received_);
  field.require("input",
                keep_ <= answered_ && answered_ <= sent_ && sent_ <= received_ && input_.size() <= received_ - keep_);
  field.require("input", input_begin() <= (state_ == State::linked ? next_ : keep_));
  field.require("arriving", !arriving_ || state_ == State::linked);
  if (state_ == State::linked) field.require("next", claim_ && keep_ <= next_ && next_ <= received_);
}

void ArrivingFrame::describe(Fields& field) {
  field("head", head_);
  field("payload", payload_);
  field("missing_bytes", missing_bytes_);
  field("mode", mode_);
  field.require("mode", mode_ <= Mode::streamed);
}

void describe(Fields& field, link::Claim& claim) {
  field("link", claim.link);
  field("history", claim.history);
  field("frames", claim.frames);
  field("offset", claim.offset);
  field("written", claim.written);
  field("in_flight", claim.in_flight);
}

void Blame::describe(Fields& field) {
  field("named", named_);
  field("blamed", blamed_);
  field("resent", resent_);
  field("blamed_until", blamed_until_);
}

// --- What all clients share.

void describe(Fields& field, Endpoint& endpoint) {
  field("host", endpoint.host);
  field("port", endpoint.port);
}

void describe(Fields& field, link::RunningNotice& notice) {
  field("tag", notice.tag);
  field("position", notice.position);
  field("duration_ms", notice.duration);
  field("crashed", notice.crashed);
  field("ended", notice.ended);
}

void Quarantine::describe(Fields& field) {
  field("entries", entries_);
  field.require("entries", entries_.size() <= link::ChunkHead::kMaxQuarantined);
}

void Quarantine::Entry::describe(Fields& field) {
  field("tag", tag);
  field("position", position);
  field("request", request);
  field("history", history);
  field("until", until);
  field("enforced", enforced);
  field("is_cause", is_cause);
}

void KnownPasswords::describe(Fields& field) {
  std::vector<std::string> passwords;
  for (const auto& [note, known] : by_note_) passwords.push_back(known.password);
  field("passwords", passwords);
  if (field.restoring()) use(passwords);
}

// All sentinels report again. If the config file names other ones now, they may belong to another group of the same name,
// which the learned ones would outvote for as long as they run.
void PrimaryLocator::describe(Fields& field) {
  field("primary", primary_);
  field("epoch", epoch_);
  std::vector<Endpoint> configured;
  std::map<Endpoint, Sentinel> learned;
  for (const auto& [address, sentinel] : sentinels_) {
    sentinel.configured ? configured.push_back(address) : void(learned.emplace(address, sentinel));
  }
  std::vector<Endpoint> configured_before = configured;
  field("configured", configured_before);
  field("learned", learned);
  if (configured_before == configured) sentinels_.merge(learned);
}

void PrimaryLocator::Sentinel::describe(Fields& field) {
  field("id", listed_id);
  field("listed", listed);
}

// The held clients enter the room again.
void WaitingRoom::describe(Fields& field) {
  field("down_since", down_since_);
  field("refused", refused_);
  field("unreachable", unreachable_);
}

// The next observation supplies the rest.
void Outage::describe(Fields& field) {
  field("since", since_);
  field("waited_at", waited_at_);
  field("unreachable_at", unreachable_at_);
}

// --- The read port.

void describe(Fields& field, link::NodeStatus& status) {
  field("state", status.state);
  field("id", status.id);
  field("former_id", status.former_id);
  field("offset", status.offset);
  field("zone", status.zone);
  field("scan_tag", status.scan_tag);
}

void PrimaryProgress::describe(Fields& field) {
  field("id", id_);
  field("former_id", former_id_);
  field("offsets", offsets_);
}

void ReplicaChooser::describe(Fields& field) {
  field("seed", seed_);
  field("progress", progress_);
  field("nodes", nodes_);
  field("primary", primary_);
  field("first_listed", first_listed_);
  field("last_listed", last_listed_);
}

// The clients are added again.
void ReplicaChooser::Node::describe(Fields& field) {
  field("standing", standing);
  field("since", since);
  field("status", status);
  field("unsupported", unsupported);
  field("behind", behind);
  field("listed", listed);
  field("answered", answered);
  field("silent_since", silent_since);
  field("busy_at", busy_at);
  field("refused_at", refused_at);
  field("lot", lot);
  field.require("standing", standing <= Standing::unsupported);
}

void SlowReads::describe(Fields& field) {
  field("entries", entries_);
  field.require("entries", entries_.size() <= link::ChunkHead::kMaxQuarantined);
}

void SlowReads::Entry::describe(Fields& field) {
  field("notice", notice);
  field("request", request);
  field("noticed", noticed);
  field("harmful", harmful);
}

}  // namespace holdfast::sentinel::proxy
