#include "common/server/link.h"

#include <algorithm>
#include <utility>

#include "common/log/log.h"
#include "common/server/connection.h"
#include "common/server/server.h"
#include "common/server/turn.h"
#include "common/session/client_tracking.h"

namespace holdfast::server {

namespace {

// Keeps the proxy's offset ahead of the receipts and messages that nodes forget.
constexpr Seconds kHeartbeat{5};
constexpr Seconds kIdleLink{2};
// The proxy passes on only whole frames, so a long pipeline gets several.
constexpr size_t kFullFrame = 32 * 1024;

bool is_unframed(ClientType type) { return type == ClientType::replica || type == ClientType::site; }

}  // namespace

Link::Link(Connection& connection, Opening opening, std::shared_ptr<link::FrameBudget> budget)
    : connection_(connection),
      session_(connection),
      end_(opening.id, opening.resumed_from.has_value(), std::move(budget)),
      tag_(opening.tag),
      origin_(std::move(opening.origin)),
      local_(opening.local),
      resumed_from_(opening.resumed_from),
      last_frame_(connection.server_.now()) {}

bool Link::may_open(const Connection& connection) {
  return connection.link == nullptr && connection.handled_requests == 0 &&
         connection.input_.bytes() == connection.request_bytes;
}

void Link::open(std::unique_ptr<Link> link, const RunId& history) {
  Connection& connection = link->connection_;
  link->end_.welcome(connection.output_, history, link->resumed_from_.value_or(link->stream_offset()), link->tag_);
  connection.replies_.set_framed();
  connection.loopback_ &= link->local_;
  link->begin_login();
  connection.link = link.get();
  connection.link_ = std::move(link);
}

bool Link::must_not_resume() const { return connection_.closing && !lost_ && !end_told_; }

// --- Input.

void Link::unwrap(net::Transfer& received, std::span<char> bytes) {
  if (!problem_.empty()) return void(received.count = 0);
  const auto count = end_.unwrap(bytes.first(received.count));
  received.count = count.value_or(0);
  if (!count) problem_ = count.error().text;
  if (connection_.input_waits()) input_held();
}

// A chunk may have had no input, but an acknowledgement, a setup or the end.
void Link::input_read() {
  if (!problem_.empty()) {
    ++connection_.server_.stats.protocol_errors;
    log::verbose("Closing the proxy link id={} addr={}, because {}.", connection_.id, connection_.remote_, problem_);
    return connection_.close_now();
  }
  follow_silence();
  if (end_.wait_is_over() && connection_.held_) return connection_.resume();
  if (!connection_.listed.to_resume) connection_.finish_batch();
}

void Link::follow_silence() {
  if (silent_ == end_.is_silent()) return;
  silent_ = !silent_;
  silence_changed();
}

void Link::take_delivery(uint64_t frames) {
  end_.take_delivery(frames);
  if (end_.wait_is_over() && connection_.held_) connection_.resume();
}

bool Link::execute(std::span<const std::string_view> args, size_t number) {
  if (replaying()) finish_replay();
  const Next next = args.empty() ? Next::skip : before_request(args, number);
  if (next == Next::wait) {
    connection_.hold_request();
    return false;
  }
  if (next == Next::end) {
    connection_.close_after_reply();
    return false;
  }
  if (next == Next::execute && !run_request(args, number)) return false;
  end_.executed(connection_.request_bytes);
  // A site link stays suspended after its reply. The proxy would otherwise buffer its output, as for a long pipeline.
  awaits_answer_ = connection_.suspended && connection_.type != ClientType::site;
  if (!awaits_answer_) record_answer();
  depend_on_gate();
  if (next == Next::execute) after_request();
  if (replaying()) {
    drop_payload();
    dependence_ = 0;
    if (!connection_.closing) finish_replay();
  }
  if (payload_bytes() >= kFullFrame) {
    after_batch();
    close_frame();
  }
  if (connection_.replies_.checked()) connection_.check_output();
  return true;
}

bool Link::run(std::span<const std::string_view> args, size_t number) {
  return connection_.handle_request(args, number);
}

void Link::reply_instead(const std::function<void()>& reply) {
  const size_t begin = connection_.output_.size();
  reply();
  if (connection_.reply_mode != ReplyMode::on) connection_.apply_reply_mode(connection_.reply_mode, begin);
}

void Link::record_answer() {
  const ClientTracking* tracking = connection_.tracking.get();
  end_.answered(in_transaction() || connection_.reply_mode == ReplyMode::skipping ||
                (tracking != nullptr && tracking->said_caching));
}

void Link::woken() {
  if (!std::exchange(awaits_answer_, false)) return;
  note(LinkNotes::kBlockedCommand, {});
  record_answer();
}

// Messages that came while the subscriptions were being restored are dropped, because restored() sends them in order.
void Link::finish_replay() {
  if (!replaying() || end_.replaying()) return;
  drop_payload();
  restored(*std::exchange(resumed_from_, std::nullopt));
  // A replica without a primary may never learn that its last writes are committed, but can serve the other keys.
  connection_.messages_unmarked_ = !read_only() || connection_.subscribed();
}

void Link::end_batch() {
  after_batch();
  if (connection_.closing) return;
  finish_replay();
  // A delayed request may still take this node down, so the proxy must not learn that the node has survived it.
  if (!connection_.held_ || !awaits_other_clients()) end_.stopped(!connection_.suspended);
  // As on a direct connection, requests that are still waiting when the client leaves are not executed.
  if (end_.input_ended() && !end_.waits_for_proxy() && !connection_.deferred) return connection_.close_after_reply();
  if (end_.has_news()) connection_.turn_.flush_soon(connection_);
}

// --- Frames.

size_t Link::payload_bytes() const {
  const resp::LongParts& parts = connection_.long_parts_;
  return connection_.replies_.unchecked_bytes() + (parts.empty() ? 0 : parts.back().total);
}

void Link::drop_payload() {
  connection_.long_parts_.clear();
  connection_.replies_.drop_unchecked();
}

// Calls close(output, begin), which inserts the frame's head. Large values and messages stay in their shared blocks.
template <class Close>
void Link::frame_payload(bool receipt, Close close) {
  if (!connection_.long_parts_.empty()) connection_.place_long_parts();
  ReplyOutput& replies = connection_.replies_;
  const size_t bytes = replies.unchecked_bytes();
  if (!replies.has_unchecked_blocks()) return close(connection_.output_, connection_.output_.size() - bytes);
  std::string frame = end_.needs_payload(bytes, receipt) ? replies.copy_unchecked() : std::string();
  const size_t copied = frame.size();
  end_.omit_payload(bytes - copied);
  close(frame, 0);
  replies.prepend_to_unchecked(frame.substr(0, frame.size() - copied));
}

bool Link::may_write() {
  if (end_.may_write(payload_bytes())) return true;
  after_batch();
  close_frame();
  return false;
}

bool Link::pinned() const {
  return connection_.monitor || is_unframed(connection_.type) ||
         (connection_.tracking != nullptr && connection_.tracking->redirect != 0);
}

void Link::depend_on_gate() {
  ReplyGate& gate = connection_.server_.gate();
  if (gate.holding()) dependence_ = std::max(dependence_, gate.take_dependence());
}

void Link::close_frame() {
  if (raw_) return connection_.pass_gate();
  if (replaying()) drop_payload();
  const bool ends = connection_.close_when_sent_ && !end_told_;
  end_.set_pinned(pinned());
  if (payload_bytes() == 0 && !ends && !heartbeat_due_ && !end_.has_news()) return;
  end_told_ |= ends;
  raw_ = is_unframed(connection_.type);
  const uint8_t flags = (ends ? link::Frame::kEnd : 0) | (raw_ ? link::Frame::kRaw : 0);
  frame_payload(false, [&](std::string& output, size_t begin) {
    end_.close_frame(output, begin, resumed_from_.value_or(stream_offset()), flags);
  });
  pass_gate();
}

link::Receipt Link::close_frame_with_receipt(bool wrote, bool logged) {
  if (connection_.leaving) end_.keep_secret();  // its output may have been cut
  end_.set_pinned(pinned());
  link::Receipt receipt;
  frame_payload(true, [&](std::string& output, size_t begin) {
    receipt = end_.close_frame_with_receipt(output, begin, stream_offset(), wrote, logged);
  });
  connection_.messages_unmarked_ = true;
  pass_gate();
  return receipt;
}

void Link::pass_gate() {
  const bool messages = connection_.messages_unmarked_;
  connection_.hold_output(messages ? connection_.server_.gate().produced()
                                   : std::max(dependence_, connection_.dropped_offset_));
  dependence_ = 0;
  heartbeat_due_ = false;
  last_frame_ = connection_.server_.now();
}

void Link::tend(Nanos idle) {
  // A server with few clients tends each of them several times a second, which must not shorten the proxy's time to respond.
  const Instant now = connection_.server_.now();
  const bool second_passed = now >= next_second_;
  if (second_passed) next_second_ = std::max(next_second_, now - Millis(500)) + Seconds(1);
  end_.each_second(second_passed && awaits_answer_ && !read_only() && !raw_);
  follow_silence();
  if (connection_.held_ && !connection_.closing) connection_.socket_.read_again();  // Its input may have been paused.
  if (idle > kIdleLink) end_.free_memory();
  const bool heartbeat = now - last_frame_ >= kHeartbeat && connection_.output_bytes() == 0;
  if (heartbeat || (awaits_answer_ && end_.has_news())) send_heartbeat();
}

// A closing connection drops messages, so its offset must not pass them.
void Link::send_heartbeat() {
  if (connection_.closing) return;
  heartbeat_due_ = true;
  connection_.turn_.flush_soon(connection_);
}

void Link::retire() {
  if (connection_.closing) return;
  heartbeat_due_ = lost_ = end_told_ = true;
  if (!connection_.being_written()) close_frame();
  connection_.close_after_reply();
}

// --- Notes. The proxy has those that it replays.

void Link::note(std::string_view key, std::span<const std::string_view> command) {
  if (!notes_.worth_sending(key, !command.empty()) || replaying()) return;
  std::string text;
  if (!command.empty()) resp::Writer(text).command(command);
  end_.note({key, text});
}

void Link::note_state() {
  notes_.find_changes(connection_,
                      [this](std::string_view key, std::span<const std::string_view> command) { note(key, command); });
}

void Link::logged_in(std::string_view user, std::string_view password) {
  const std::string_view command[] = {"AUTH", user, password};
  note(LinkNotes::kLogin, command);
  if (!replaying()) end_.keep_secret();
}

// A client that needed no password must be disconnected by a primary that requires one, instead of getting NOAUTH there.
void Link::logged_out() {
  static constexpr std::string_view kWithoutPassword[] = {"AUTH", access::kDefaultUser, ""};
  note(LinkNotes::kLogin,
       connection_.authenticated ? std::span(kWithoutPassword) : std::span<const std::string_view>());
}

void Link::subscription_changed(std::string_view command, std::string_view name, bool subscribed) {
  const std::string_view words[] = {command, name};
  note(LinkNotes::subscription_key(command, name), subscribed ? std::span(words) : std::span<const std::string_view>());
}

}  // namespace holdfast::server
