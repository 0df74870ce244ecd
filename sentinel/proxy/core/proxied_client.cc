#include "sentinel/proxy/core/proxied_client.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/link/certified_users.h"
#include "common/link/client_id.h"
#include "common/link/node_status.h"
#include "common/resp/reply.h"
#include "common/resp/request_parser.h"
#include "common/resp/writer.h"
#include "sentinel/proxy/core/prompt_request.h"

namespace holdfast::sentinel::proxy {

namespace {

using link::ChunkHead;
using link::Frame;

constexpr size_t kBacklog = 128 * 1024;  // the proxy stops reading what it cannot pass on beyond this
constexpr size_t kMaxAnswer = 4096;      // to the greeting
constexpr size_t kNoteOverhead = 128;
constexpr std::string_view kTrackingNote = "j";  // its key in common/server/link_notes.cc
// A client may send its requests and leave at once. They are passed on unless it may have left because of the wait.
constexpr Seconds kShortWait{1};
constexpr Millis kOverdue{250};  // a client that leaves sooner did not mean to wait for its reply

constexpr std::string_view kProtected =
    "-DENIED The proxy is running in protected mode, and the primary would take this remote client for a local one. "
    "Set a password on the primary, and then set 'protected-mode no' in the proxy's config file.";
constexpr std::string_view kCannotCertify =
    "-DENIED The primary does not support proxy links, so the proxy cannot log this client in by its certificate. "
    "Connect to the primary directly, or remove tls-auth-clients-user from the proxy's config file.";

bool starts_with_any(std::string_view text, std::initializer_list<std::string_view> prefixes) {
  return std::ranges::any_of(prefixes, [&](std::string_view prefix) { return text.starts_with(prefix); });
}

std::optional<Disconnect> reason_for(link::Refusal refusal) {
  switch (refusal) {
    case link::Refusal::unknown_history:
      return Disconnect::unknown_history;
    case link::Refusal::write_lost:
      return Disconnect::write_lost;
    case link::Refusal::receipt_gone:
      return Disconnect::receipt_gone;
    case link::Refusal::ended:
      break;
  }
  return std::nullopt;  // as the primary would have closed a direct connection
}

}  // namespace

size_t ProxiedClient::buffered_bytes() const {
  return input_.memory_bytes() + replayed_notes_.size() + partial_.size() + to_client_.memory_bytes() +
         to_node_.size() + note_bytes_ + (arriving_ ? arriving_->memory_bytes() : 0);
}

bool ProxiedClient::is_subscriber() const {
  return std::ranges::any_of(notes_, [](const auto& note) { return note.first.starts_with('s'); });
}

bool ProxiedClient::is_pinned() const { return pinned_ || (pins_tracking_ && notes_.contains(kTrackingNote)); }

// --- The client.

bool ProxiedClient::takes_input() const {
  if (state_ == State::ended || input_ended_) return false;
  return state_ == State::relayed ? to_node_.size() < kBacklog : received_ - sent_ < kBacklog;
}

void ProxiedClient::take_input(std::string_view bytes, Instant now) {
  if (state_ == State::ended) return;
  if (!waits_for_reply()) waiting_since_ = now;
  if (state_ == State::relayed) return to_node_.append(bytes);
  input_.append(bytes);
  received_ += bytes.size();
}

bool ProxiedClient::awaits_prompt_reply() const {
  return state_ != State::ended && waits_for_reply() && expects_prompt_reply(input_from(answered_));
}

std::optional<Nanos> ProxiedClient::overdue_for(Instant now) const {
  const Nanos waited = now - waiting_since_;
  return waited >= kOverdue && awaits_prompt_reply() && !is_site_link() ? std::optional(waited) : std::nullopt;
}

// A dial counts before the primary has accepted it, because sites abandon dials routinely.
bool ProxiedClient::is_site_link() const { return site_link_ || begins_with_site_hello(input_from(answered_)); }

void ProxiedClient::end_input(Instant now) {
  if (!std::exchange(input_ended_, true)) gave_up_after_ = overdue_for(now);
  const bool resuming = claim_ && state_ != State::linked;
  // If a subscriber's link just closed, the node would expect the client to return.
  const bool tells_node = waits_for_reply() || (!read_only_ && is_subscriber());
  if (state_ != State::relayed && (resuming || !tells_node)) end(std::nullopt);
}

void ProxiedClient::end(std::optional<Disconnect> reason) {
  if (std::exchange(state_, State::ended) == State::ended) return;
  if (reason && !is_site_link()) disconnect_ = reason;
  for (ByteQueue* queue : {&input_, &replayed_notes_, &partial_, &to_node_}) queue->clear();
  arriving_.reset();
  notes_.clear();
  note_bytes_ = 0;
}

// The client gets no error reply. A library would take that for the failure of a command, and would not reconnect.
void ProxiedClient::check_hold_time(const Outage& outage, Instant now) {
  const bool waits = state_ == State::held || state_ == State::greeting;
  if (waits && outage.ends_wait(held_since_, has_been_linked(), now)) end(Disconnect::hold_time);
}

std::string_view ProxiedClient::input_from(uint64_t position) const {
  return position < input_begin() ? std::string_view() : input_.view().substr(position - input_begin());
}

void ProxiedClient::drop_input_before(uint64_t position) {
  if (position > input_begin()) input_.take(position - input_begin());
}

// If the node has a complete request, its reply will free memory without this risk.
bool ProxiedClient::stream_input() {
  if (state_ != State::linked || next_ < received_ ||
      resp::RequestParser().parse(input_from(answered_), {}) == resp::RequestParser::Status::request) {
    return false;
  }
  streams_input_ = true;
  input_.clear();
  return true;
}

bool ProxiedClient::is_streaming() const {
  return state_ == State::linked &&
         (input_begin() > keep_ || (arriving_ && arriving_->mode() == ArrivingFrame::Mode::streamed));
}

// --- The greeting.

void ProxiedClient::greet(const Greeting& greeting, Instant now) {
  if (input_ended_ && now - held_since_ > kShortWait) return end(std::nullopt);
  const std::string hold_time = std::to_string(greeting.hold_time.count());
  const std::string_view subcommand = read_only_ ? "READ" : claim_ ? "RESUME" : "OPEN";
  std::vector<std::string_view> words{
      "PROXY", subcommand, link::kVersion, greeting.origin, greeting.local ? "LOCAL" : "REMOTE", hold_time};
  std::string claim;
  if (claim_) {
    // The kept input begins with any open transaction.
    const std::string_view kept = input_from(keep_).substr(0, sent_ - keep_);
    claim_->in_flight = sent_ > answered_ && (kept.size() < sent_ - keep_ || !has_only_reads(kept));
    words.emplace_back(claim = link::text_of(*claim_));
  }
  if (!greeting.certified_users.empty()) words.insert(words.end(), {link::kCertified, greeting.certified_users});
  std::string command;
  resp::Writer(command).command(words);
  to_node_.append(command);
  may_relay_ = greeting.may_relay;
  certified_ = !greeting.certified_users.empty();
  passwords_ = greeting.passwords;
  last_error_ = {};
  state_ = State::greeting;
}

void ProxiedClient::take_answer(std::string_view line) {
  if (line.starts_with('+') && line.substr(1) == link::kLinked) {
    accepted_ = true;
  } else if (!line.starts_with('-')) {
    try_again("its reply is not that of a node");
  } else if (const auto refusal = link::parse_refusal(line.substr(1))) {
    end(reason_for(*refusal));
  } else if (!read_only_ && starts_with_any(line, {"-ERR unknown command", "-NOPROTO", "-NOAUTH", "-NOPERM"})) {
    begin_relay();
  } else if (certified_ && starts_with_any(line, {"-DENIED", "-ERR wrong number", "-ERR syntax"})) {
    // The node does not trust this proxy. Retrying would make it look down to the other clients too.
    claim_ ? end(Disconnect::state) : refuse(line);
  } else if (claim_ || (read_only_ && !line.starts_with("-DENIED")) ||
             starts_with_any(line, {"-TRYAGAIN", "-LOADING", "-BUSY"})) {
    try_again(resp::without_arguments(line.substr(1)));
  } else {
    refuse(line);  // such as protected mode or maxclients
  }
}

void ProxiedClient::begin_relay() {
  if (claim_) return end(Disconnect::relayed);
  if (!may_relay_) return refuse(kProtected);
  if (certified_) return refuse(kCannotCertify);
  state_ = State::relayed;
  to_node_ = std::exchange(input_, {});
  answered_ = received_;
}

void ProxiedClient::refuse(std::string_view error) {
  last_error_ = error.substr(1, error.find(". ") - 1);
  to_client_.append(std::string(error) + "\r\n");
  end(std::nullopt);
}

void ProxiedClient::try_again(std::string_view error) {
  last_error_ = error;
  state_ = State::held;
  accepted_ = false;
  for (ByteQueue* queue : {&replayed_notes_, &partial_, &to_node_}) queue->clear();
  arriving_.reset();
  if (input_ended_) end(std::nullopt);
}

void ProxiedClient::link_lost(bool switched, Instant now) {
  if (state_ == State::ended) return;
  if (state_ == State::relayed) return end(switched ? std::optional(Disconnect::relayed) : std::nullopt);
  if (state_ == State::linked) {
    if (is_pinned()) return end(Disconnect::pinned);
    if (is_streaming()) return end(Disconnect::memory);
    // A primary that drops the client again and again must not hold it for ever.
    if (caught_up_) held_since_ = now;
    paused_since_ = awaits_prompt_reply() ? std::min(waiting_since_, held_since_) : held_since_;
    recorded_frames_ = 0;
  }
  try_again("");
}

void ProxiedClient::node_failed() {
  if (!blame_.primary_replaced(answered_, sent_)) end(Disconnect::repeated);
}

// Another node may no longer have the messages since a subscriber's last frame.
bool ProxiedClient::is_movable() const {
  return state_ == State::linked && caught_up_ && can_change_node() && !is_subscriber();
}

bool ProxiedClient::is_named_by(const link::RunningNotice& notice) const {
  return state_ != State::ended && notice.tag == tag_ && notice.position >= answered_ && notice.position < sent_;
}

std::optional<link::Fingerprint> ProxiedClient::fingerprint_of(const link::RunningNotice& notice) const {
  return is_named_by(notice) ? link::fingerprint_at(kept_input(), notice.position - keep_) : std::nullopt;
}

bool ProxiedClient::take_notice(const link::RunningNotice& notice) {
  blame_.clear_suspicion();
  return take_fatal_request(notice);
}

bool ProxiedClient::take_fatal_request(const link::RunningNotice& notice) {
  if (!is_named_by(notice)) return false;
  blame_.named(notice.position, answered_);
  return true;
}

void ProxiedClient::report_suspect(const link::RunningNotice& notice, Quarantine& quarantine) const {
  const auto request = fingerprint_of(notice);
  if (request && claim_) quarantine.suspect(notice, *request, claim_->history);
}

// Unless the client is still linked, the later request may be running on a successor, which proves nothing.
void ProxiedClient::supersede(const link::RunningNotice& earlier, Millis tolerance) {
  if (state_ == State::linked && earlier.tag == tag_ && !explains_failover(earlier, tolerance))
    blame_.acquit(earlier.position);
}

// --- Output.

// A client may send a whole pipeline before it reads, so its replies must not stop the link.
bool ProxiedClient::takes_output() const {
  return to_client_.size() < kBacklog || state_ == State::greeting ||
         (state_ == State::linked && !raw_ && waits_for_reply());
}

void ProxiedClient::take_output(std::string_view bytes, Instant now) {
  if (state_ == State::held || state_ == State::ended) return;
  if (state_ == State::relayed || raw_) return to_client_.append(bytes);
  // Taken out of its member, which a change of state clears.
  ByteQueue partial = std::exchange(partial_, {});
  if (!partial.empty()) {
    partial.append(bytes);
    bytes = partial.view();
  }
  if (!accepted_) {
    if (const size_t end = bytes.find("\r\n"); end != std::string_view::npos) {
      take_answer(bytes.substr(0, end));
      bytes.remove_prefix(end + 2);
    } else if (bytes.size() > kMaxAnswer) {
      take_answer({});
    }
  }
  if (accepted_) take_frames(bytes, now);
  if (state_ == State::held || state_ == State::ended) return;
  if (state_ == State::relayed || raw_) return to_client_.append(bytes);
  if (bytes.empty()) return;
  if (partial.empty()) return partial_.append(bytes);
  partial.take(partial.size() - bytes.size());
  partial_ = std::move(partial);
}

void ProxiedClient::take_frames(std::string_view& bytes, Instant now) {
  while (!bytes.empty() && state_ != State::ended && !raw_) {
    if (arriving_) {
      arriving_->take(bytes, to_client_);
      if (arriving_->missing_bytes() == 0) finish_arriving_frame(now);
      continue;
    }
    uint64_t missing = 0;
    const auto frame = state_ == State::linked ? link::take_frame_start(bytes, missing) : link::take_frame(bytes);
    if (frame && !*frame) return;
    if (!frame || !(missing > 0 ? is_next(**frame) : take_frame(**frame, now))) return end(Disconnect::protocol);
    if (missing > 0) arriving_.emplace(**frame, missing);
  }
}

void ProxiedClient::finish_arriving_frame(Instant now) {
  const std::string head = arriving_->head();
  arriving_.reset();
  std::string_view bytes = head;
  const auto frame = link::take_frame(bytes);
  if (!frame || !*frame || !take_frame(**frame, now)) end(Disconnect::protocol);
}

// Returns false if the frame is not one that the primary can have sent now.
bool ProxiedClient::take_frame(const Frame& frame, Instant now) {
  if (frame.has(Frame::kWelcome)) return state_ == State::greeting && take_welcome(frame, now);
  if (frame.has(Frame::kRaw)) site_link_ = begins_with_site_hello(input_from(answered_));
  const bool recorded = state_ == State::greeting;
  if (!claim_ || (frame.number == 0 ? recorded || !frame.payload.empty() : !take_progress(frame, now))) return false;
  claim_->offset = frame.offset;
  pinned_ = frame.has(Frame::kPinned);
  if (frame.has(Frame::kCaughtUp)) blame_.clear_suspicion();
  if (recorded) {
    recorded_frames_ += frame.has(Frame::kWrote) ? 1 : 0;
    return true;
  }
  window_ = std::max(window_, frame.window);
  must_acknowledge_ |= frame.has(Frame::kAcknowledge);
  caught_up_ |= frame.has(Frame::kCaughtUp);
  if (frame.has(Frame::kRaw)) {
    raw_ = pinned_ = true;
    window_ = UINT64_MAX;
  }
  if (frame.has(Frame::kEnd)) {
    const bool cannot_reject = blamed_ && tag_ == 0;
    end(caught_up_ ? std::nullopt : std::optional(cannot_reject ? Disconnect::repeated : Disconnect::state));
  }
  return true;
}

bool ProxiedClient::is_next(const Frame& frame) const {
  const uint64_t passed_on = state_ == State::linked ? std::max(next_, answered_) : sent_;
  return frame.number == claim_->frames + 1 && frame.answered >= answered_ && frame.answered <= passed_on &&
         frame.keep >= keep_ && (state_ != State::linked || frame.keep <= next_);
}

bool ProxiedClient::take_progress(const Frame& frame, Instant now) {
  if (!is_next(frame)) return false;
  for (std::string_view notes = frame.notes; !notes.empty();) {
    const auto note = link::take_note(notes);
    if (!note) return false;
    if (const auto old = notes_.find(note->key); old != notes_.end()) {
      note_bytes_ -= old->first.size() + old->second.size() + kNoteOverhead;
      notes_.erase(old);
    }
    if (note->command.empty()) continue;
    if (note->key == link::kForeignCursorNote) foreign_cursor_ = parse_uint64(note->command).value_or(0);
    notes_.emplace(note->key, note->command);
    note_bytes_ += note->key.size() + note->command.size() + kNoteOverhead;
  }
  claim_->frames = frame.number;
  if (frame.has(Frame::kWrote)) claim_->written = frame.offset;
  if (std::exchange(answered_, frame.answered) < frame.answered) waiting_since_ = now;
  if (std::exchange(keep_, frame.keep) < frame.keep) streams_input_ = false;
  drop_input_before(keep_);
  to_client_.append(frame.payload);
  return true;
}

bool ProxiedClient::take_welcome(const Frame& frame, Instant now) {
  const auto welcome = link::parse_welcome(frame.payload);
  if (!welcome) return false;
  const std::optional<link::Claim> old = claim_;
  claim_ = {
      .link = welcome->link, .history = welcome->history, .offset = frame.offset, .written = old ? old->written : 0};
  tag_ = link::Reader(frame.notes).word();
  if (!link::is_client_id(client_id_)) client_id_ = tag_;
  state_ = State::linked;
  next_ = keep_;
  link_bytes_ = 0;
  end_sent_ = false;
  busy_patience_ = {};
  quarantined_.clear();
  window_ = frame.window;
  must_acknowledge_ = false;
  caught_up_ = !old;
  if (!old) return true;
  if (old->frames > 0) former_delivery_ = {old->link, old->frames};
  reported_frames_ = 0;
  const bool repeats = !read_only_ && old->history != welcome->history && !blame_.primary_replaced(answered_, sent_);
  if (is_pinned() || repeats) return end(is_pinned() ? Disconnect::pinned : Disconnect::repeated), true;
  replayed_notes_.append(blame_.notes(answered_));
  blamed_ = !replayed_notes_.empty();
  if (link::is_client_id(tag_) && tag_ != client_id_) replayed_notes_.append(link::client_id_note(client_id_));
  for (const auto& [key, command] : notes_) {
    replayed_notes_.append(passwords_ != nullptr ? passwords_->replay_of(command) : std::string_view(command));
  }
  const auto waited = static_cast<uint64_t>(waits_for_reply() ? count_ms(now - waiting_since_) : 0);
  add_chunk(ChunkHead::Kind::setup,
            link::text_of(link::Setup{replayed_notes_.size(), keep_, answered_, sent_, waited}));
  return true;
}

// --- Chunks.

void ProxiedClient::add_chunk(ChunkHead::Kind kind, std::string_view body) {
  const auto head = link::bytes_of({kind, body.size(), claim_->frames});
  to_node_.append({head.data(), head.size()});
  to_node_.append(body);
  must_acknowledge_ = false;
}

bool ProxiedClient::set_busy_patience(Millis patience) {
  if (state_ != State::linked || tag_ == 0 || end_sent_ || patience == busy_patience_) return false;
  busy_patience_ = patience;
  std::string body;
  link::put_word(body, static_cast<uint64_t>(patience.count()));
  add_chunk(ChunkHead::Kind::patience, body);
  return true;
}

bool ProxiedClient::enforce(Quarantine& quarantine, Instant now) {
  if (state_ != State::linked || tag_ == 0 || end_sent_ || read_only_) return false;
  return enforce(quarantine.enforce(claim_->history, now));
}

bool ProxiedClient::enforce(std::vector<link::Fingerprint> requests) {
  if (state_ != State::linked || end_sent_ || requests == quarantined_) return false;
  quarantined_ = std::move(requests);
  std::string body;
  link::put_word(body, quarantined_.size());
  for (const link::Fingerprint request : quarantined_) link::put_word(body, request);
  add_chunk(ChunkHead::Kind::quarantine, body);
  return true;
}

void ProxiedClient::collect_deliveries(std::string& deliveries) {
  if (read_only_) return;  // it has no receipts
  if (former_delivery_.frames > 0) link::put_delivery(deliveries, std::exchange(former_delivery_, {}));
  if (!claim_) return;
  const uint64_t frames = state_ == State::ended ? link::Delivery::kAbandoned : claim_->frames;
  if (std::exchange(reported_frames_, frames) != frames || has_long_input())
    link::put_delivery(deliveries, {claim_->link, frames});
}

bool ProxiedClient::report_deliveries(std::string_view deliveries) {
  constexpr size_t kFullChunk = link::Delivery::kMaxInChunk * link::Delivery::kBytes;
  if (state_ != State::linked || tag_ == 0 || end_sent_ || to_node_.size() >= kBacklog) return false;
  for (size_t at = 0; at < deliveries.size(); at += kFullChunk) {
    add_chunk(ChunkHead::Kind::deliveries, deliveries.substr(at, kFullChunk));
  }
  return !deliveries.empty();
}

ByteQueue& ProxiedClient::to_node() {
  if (has_news_for_link()) add_input_chunks();
  return to_node_;
}

void ProxiedClient::add_input_chunks() {
  while (to_node_.size() < ChunkHead::kMaxBody) {
    const bool notes = !replayed_notes_.empty();
    const std::string_view unsent = notes ? replayed_notes_.view() : input_from(next_);
    const std::string_view body = unsent.substr(0, std::min<uint64_t>(ChunkHead::kMaxBody, window_ - link_bytes_));
    if (body.empty() || end_sent_) {
      const bool ends = (unsent.empty() && input_ended_) || (withdrawn_ && caught_up_);
      if (ends && !std::exchange(end_sent_, true)) add_chunk(ChunkHead::Kind::last, {});
      if (must_acknowledge_) add_chunk(ChunkHead::Kind::input, {});
      break;
    }
    add_chunk(ChunkHead::Kind::input, body);
    link_bytes_ += body.size();
    notes ? replayed_notes_.take(body.size()) : void(next_ += body.size());
    sent_ = std::max(sent_, next_);
    if (raw_) keep_ = answered_ = next_;
    if (raw_ || streams_input_) drop_input_before(next_);
  }
}

}  // namespace holdfast::sentinel::proxy
