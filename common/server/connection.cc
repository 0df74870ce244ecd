#include "common/server/connection.h"

#include <algorithm>
#include <array>
#include <utility>

#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/log/log.h"
#include "common/net/socket.h"
#include "common/server/link.h"
#include "common/server/server.h"
#include "common/server/turn.h"

namespace holdfast::server {

namespace {

constexpr size_t kSuspendedInput = 1024 * 1024;  // a suspended client is read no further than this
constexpr size_t kUncheckedOutput = 16 * 1024;   // of a pipeline: beyond this the limits are looked at for each request
constexpr int kReadsInTurn = 16;                 // then the others get their turn
constexpr size_t kInputInTurn = 1024 * 1024;     // likewise
constexpr size_t kBurst = 256 * 1024;            // sent to one client in one go, then others get their turn
constexpr Nanos kQuiet = Seconds(2);             // buffers of an encrypted connection are freed after so long
constexpr Nanos kPatience = Seconds(10);         // with a client that does not take its replies
constexpr Nanos kChannelPatience = Millis(100);
constexpr Seconds kProxyHostPatience{30};
constexpr size_t kStrangersOutput = 16 * 1024;  // unsent replies to a client that has not logged in

constexpr size_t kUncheckedInput = 32 * 1024, kUncheckedArguments = 32 * 1024;

// Returns the command's name and the number of arguments from the start of an unfinished request.
std::pair<std::string_view, size_t> announced_request(std::string_view input) {
  constexpr size_t kHeadBytes = 128;
  input = input.substr(0, kHeadBytes);
  std::array<std::string_view, 3> lines;
  for (std::string_view& line : lines) {
    line = input.substr(0, input.find('\r'));
    input.remove_prefix(std::min(input.size(), line.size() + 2));
  }
  if (!lines[0].starts_with('*')) return {};
  return {lines[2], parse_uint64(lines[0].substr(1)).value_or(0)};
}

}  // namespace

Connection::Connection(Server& server, Turn& turn, std::unique_ptr<net::Transport> transport, bool unix_socket,
                       uint64_t id)
    : Session(id),
      server_(server),
      turn_(turn),
      socket_(server.io(), turn.io_threads(), std::move(transport), *this),
      unix_(unix_socket),
      replies_(output_, server.output_memory, server.now()) {
  const int fd = socket_.fd();
  reply().gather(long_parts_);
  if (server.memory_room != nullptr) reply().limit(*server.memory_room, replying);
  loopback_ = net::peer_is_loopback(fd);
  remote_ = net::peer_name(fd);
  if (is_channel()) remote_ = server.channel_addresses.take(remote_);
  local_ = net::local_name(fd);
  created = last_interaction = last_heard = server.now();
}

Connection::~Connection() {
  link_.reset();  // it looks at the other members
  if (is_channel()) server_.channel_addresses.release(remote_);
}

size_t Connection::object_bytes() const {
  return sizeof(Connection) + socket_.memory_bytes() + (link_ == nullptr ? 0 : link_->memory_bytes());
}

void Connection::start() {
  if (socket_.fd() < 0) return close_now();
  limit_socket();
  socket_.start();
}

// --- Input.

void Connection::readable() {
  if (!closing) turn_.read_soon(*this);
}

bool Connection::may_buffer_more() const { return server_.admits(*this); }

void Connection::read() {
  if (in_request_) {  // its own command serves others meanwhile (loading): read when it is done
    event_missed_ = true;
    return;
  }
  server_.refresh_now();
  read_on({}, 0);
}

// An I/O thread parses with the widest limits, and knows nothing of a link's chunks.
[[gnu::always_inline]] inline net::Transfer Connection::receive() {
  const ParsedInput* parsed = socket_.parsed_input();
  if (parsed != nullptr && authenticated && link_ == nullptr &&
      std::cmp_less_equal(parsed->bytes.size(), server_.settings.max_bulk_bytes) && input_.borrow(*parsed)) {
    return socket_.skip_input();
  }
  return input_.receive(socket_, link_.get());
}

// Reads on in this turn. `reads` were made before, the last one with the result `received`.
void Connection::read_on(net::Transfer received, int reads) {
  // Replies are sent first: once there are any, the rest is read in the next turn.
  size_t bytes = received.count;
  for (; reads < kReadsInTurn && bytes < kInputInTurn && received.status == net::IoStatus::done && !closing &&
         (reads == 0 || output_bytes() == 0);
       ++reads) {
    if (read_far_enough()) return report_read();
    received = receive();
    bytes += received.count;
    count_input(received.count);
    if (received.is_over()) return end_of_input();
    if (received.count > 0 && !closing) process_input();
  }
  go_on_reading(received);
}

// Closes the connection, but first sends the remaining replies: the client may have closed only its own direction.
void Connection::end_of_input() {
  if (deferred && link_ == nullptr) return;  // execute_rest() finds the end again.
  if ((output_bytes() == 0 && !socket_.is_full()) || link_ != nullptr || type == ClientType::replica) return drop();
  input_ended_ = true;
  full_since_ = server_.now();
  close_after_reply();
}

// The proxy keeps a link open and reports the client's end in a chunk, so any unread input may be that report.
bool Connection::may_have_left() const {
  if (link_ != nullptr) return link_->input_ended() || socket_.has_unread_input();
  if (is_channel()) return socket_.has_unread_input();
  return socket_.reads_on_thread() && net::peer_has_closed(socket_.fd());
}

// Returns whether a suspended client has sent enough: its input is not executed until resume(). One that waits for an
// element is read on, as only its input tells that it has gone. A link's window bounds its input in any case.
// A client with many unread replies may send more, because it may read them only after its whole pipeline.
[[gnu::always_inline]] inline bool Connection::read_far_enough() const {
  if (link_ != nullptr) [[unlikely]]
    return input_waits() && link_->pauses_input();
  return suspended && (held_ || !blocked) && input_.unparsed_bytes() >= std::max(kSuspendedInput, output_bytes());
}

[[gnu::always_inline]] inline void Connection::report_read() {
  if (link_ != nullptr && !closing) [[unlikely]]
    link_->input_read();
}

void Connection::go_on_reading(net::Transfer received) {
  report_read();
  if (closing) return;
  if (received.status == net::IoStatus::done || std::exchange(event_missed_, false)) return socket_.read_again();
  if (received.must_wait() || socket_.reads_on_thread()) {
    return socket_.wait_readable(received.status, input_.bytes() == 0 || input_waits() ? 0 : input_.needed_bytes());
  }
  if (!listed.unconfirmed && !is_channel()) turn_.confirm_later(*this);
}

void Connection::count_input(size_t bytes) {
  if (bytes == 0) return;
  last_interaction = last_heard = server_.now();
  server_.stats.input_bytes += bytes;
  received_bytes += bytes;
  // In strict mode, a replica acknowledges every turn, and would always be the busiest client.
  if (type != ClientType::replica) turn_.count_read(recent_reads_);
  ++server_.stats.reads;
  ++server_.stats.by_thread[socket_.thread_number()].reads;
  server_.stats.threaded_reads += socket_.reads_on_thread() ? 1 : 0;
  server_.count_memory(*this);  // a client that is evicted for this input does not execute it
}

void Connection::read_ahead(ReadAhead& ahead) {
  ahead.received = {.status = net::IoStatus::wants_read};
  ahead.requests = {};
  ahead.number = RequestHandler::kAlone;
  if (closing || read_far_enough()) return;
  ahead.received = receive();
  if (ahead.received.count == 0 || suspended) return;
  ahead.requests =
      input_.has_parsed() ? input_.next_parsed() : std::span(ahead.parsed.data(), parse_batch(ahead.parsed).count);
}

void Connection::finish_read(const ReadAhead& ahead) {
  const size_t bytes = ahead.received.count;
  if (closing || (bytes == 0 && read_far_enough())) return report_read();
  count_input(bytes);
  if (ahead.received.is_over()) return end_of_input();
  if (bytes > 0 && !closing) {
    if (suspended) {
      input_.parse_again();
    } else if (ahead.requests.size() == 1 && input_.long_texts().empty()) {
      execute_one(ahead.requests.front(), ahead.number);
    } else if (!ahead.requests.empty()) {
      execute(ahead.requests);
    }
    process_input();
  }
  read_on(ahead.received, 1);
}

void Connection::execute_rest() {
  process_input();
  if (!closing) socket_.read_again();
}

void Connection::process_input() {
  while (input_.bytes() > 0 && !closing && !suspended && execute_batch()) {
  }
  input_.keep();
  finish_batch();
}

// Executes the next requests, and parses them first if need be. Returns false if nothing more in the buffer can be
// executed now.
bool Connection::execute_batch() {
  if (input_.has_parsed()) return execute(input_.next_parsed());
  std::array<ParsedRequest, RequestInput::kBatch> parsed;
  const RequestInput::Batch batch = parse_batch(parsed);
  if (batch.count > 0) return execute({parsed.data(), batch.count});
  if (batch.http) {
    server_.refuse_http(*this);
  } else if (batch.tls) {
    start_tls();
  } else if (batch.malformed) {
    refuse_input();
  }
  return false;
}

RequestInput::Batch Connection::parse_batch(std::span<ParsedRequest> parsed) {
  resp::RequestLimits limits;
  limits.max_bulk = server_.settings.max_bulk_bytes;
  limits.authenticated = server_.admits(*this);
  return input_.parse(parsed, limits, authenticated);
}

bool Connection::execute(std::span<const ParsedRequest> parsed) {
  if (parsed.size() > 1) return execute_pipeline(parsed);
  if (input_.long_texts().empty()) [[likely]]
    return execute_one(parsed.front(), RequestHandler::kAlone);
  const memory::TextOffer offer(input_.long_texts());
  return execute_one(parsed.front(), RequestHandler::kAlone);
}

[[gnu::always_inline]] inline bool Connection::execute_one(const ParsedRequest& parsed, size_t number) {
  const auto args = arguments(parsed);
  request_bytes = input_.bytes_of(parsed);
  if (link_ != nullptr) [[unlikely]] {
    if (!link_->execute(args, number)) return false;
  } else if (!args.empty() && !handle_request(args, number)) {
    return false;
  }
  input_.executed(parsed);
  return true;
}

bool Connection::execute_pipeline(std::span<const ParsedRequest> parsed) {
  std::array<RequestHandler::Upcoming, RequestInput::kBatch> requests;
  for (size_t i = 0; i < parsed.size(); ++i) requests[i] = {this, arguments(parsed[i])};
  server_.handler().prefetch({requests.data(), parsed.size()});
  const bool was_authenticated = authenticated;
  for (size_t i = 0; i < parsed.size(); ++i) {
    if (!execute_one(parsed[i], i)) return false;
    if (closing || suspended || authenticated != was_authenticated) {
      input_.parse_again();  // the rest is executed later
      break;
    }
  }
  return true;
}

void Connection::start_tls() {
  if (!unix_ && link_ == nullptr && !is_channel() && server_.accept_encrypted(socket_.fd(), input_.received()))
    return close_now();
  server_.tell_of_tls(*this);
  reply().error("ERR this port does not speak TLS");  // libraries take it for a "wrong version number" of TLS
  close_after_reply();
}

void Connection::refuse_input() {
  ++server_.stats.protocol_errors;
  log::verbose("Protocol error ({}) from client: id={} addr={}", input_.error(), client_id, remote_);
  reply().error("ERR " + input_.error());
  close_after_reply();
}

bool Connection::handle_request(std::span<const std::string_view> args, size_t number) {
  const size_t output_before = output_.size();
  const ReplyMode mode_before = reply_mode;
  const bool framed = link_ != nullptr;  // the reply to the request that opens a link is not
  in_request_ = true;
  const Outcome outcome = server_.handler().handle(*this, args, number);
  in_request_ = false;
  if (listed.to_close) turn_.request_end();  // a turn that ended meanwhile could not close it
  if (outcome == Outcome::retry_later) {
    hold_request();
    return false;
  }
  ++handled_requests;
  if (blocked) {
    kept_messages_.clear();
  } else if (reply_mode != ReplyMode::on) {
    apply_reply_mode(mode_before, output_before);
    write_unanswered &= output_bytes() > 0;
  }
  add_late_messages();
  place_long_parts();
  if (framed) [[unlikely]]
    return true;  // the output passes the gate and the limits a frame at a time
  pass_gate();
  if (output_bytes() > kUncheckedOutput) check_output();
  return true;
}

void Connection::hold_request() {
  input_.parse_again();
  suspended = held_ = true;
}

void Connection::check_output() {
  if (output_bytes() <= kUncheckedOutput) return;
  if (replies_.worth_block()) replies_.make_block();
  check_output_limit();
  server_.count_memory(*this);
}

// CLIENT REPLY: OFF drops every reply, SKIP that of the next command.
void Connection::apply_reply_mode(ReplyMode before, size_t output_before) {
  const bool drop = reply_mode == before;
  if (drop) {
    cut_output(std::min(output_before, output_.size()));
    output_ += kept_messages_;
    wait_without_reply();
  }
  kept_messages_.clear();
  if (reply_mode == ReplyMode::skip_next) {
    reply_mode = ReplyMode::skipping;
  } else if (reply_mode == ReplyMode::skipping) {
    reply_mode = ReplyMode::on;
  }
}

void Connection::finish_batch() {
  if (link_ != nullptr) [[unlikely]]
    link_->end_batch();
  const size_t needed = input_.needed_bytes();
  if (needed > server_.settings.max_query_bytes) {
    ++server_.stats.query_limit_disconnections;
    log::warning("Closing client that reached max query buffer length: id={} addr={} qbuf={}", client_id, remote_,
                 needed);
    return close_now();
  }
  if (needed > kUncheckedInput) [[unlikely]]
    check_large_input(needed);
  if (output_bytes() > 0 || source_ != nullptr || close_when_sent_) {
    turn_.flush_soon(*this);
  } else {
    server_.count_memory(*this);
  }
}

// A long argument becomes the value where it lies, but all other input is copied at least once. The number of arguments is
// known from the start, and even a short request can have enough of them to matter.
void Connection::check_large_input(size_t needed) {
  if (server_.memory_room == nullptr || closing || suspended || received_bytes < input_checked_until_) return;
  const auto [command, arguments] = announced_request(input_.received());
  if (needed <= resp::MemoryRoom::kUnasked && arguments <= kUncheckedArguments) return;
  input_checked_until_ = received_bytes + resp::MemoryRoom::kStep;
  using Use = resp::MemoryRoom::Use;
  const size_t missing = needed - std::min(needed, input_.buffer_bytes());
  resp::MemoryRoom& room = *server_.memory_room;
  const bool has_many_arguments = input_.bytes() > resp::MemoryRoom::kStep || arguments > kUncheckedArguments;
  if (room.has_room(missing, Use::long_argument, false) &&
      (!has_many_arguments || room.has_room_for_request(command, arguments, input_.bytes()))) {
    return;
  }
  ++server_.stats.query_limit_disconnections;
  log::warning("Closing a client whose request would exceed the memory limit: id={} addr={} qbuf={}", client_id,
               remote_, needed);
  reply().error(
      "OOM not enough memory for this request: it would exceed the memory limit of the container or machine, so it was "
      "not executed.");
  close_after_reply();
}

void Connection::resume() {
  if (!suspended) return;
  suspended = held_ = false;
  last_interaction = server_.now();  // The wait does not count toward `timeout`.
  if (link_ != nullptr) link_->woken();
  turn_.resume_soon(*this);
}

void Connection::withhold_output(bool on) {
  withheld_ = on && !closing;
  if (!withheld_) turn_.flush_soon(*this);
}

void Connection::close_after_reply() {
  withheld_ = false;
  closing = true;
  close_when_sent_ = true;
  turn_.flush_soon(*this);
}

void Connection::detach(ThreadedSocket::Receiver receiver) {
  next_owner_ = std::make_unique<ThreadedSocket::Receiver>(std::move(receiver));
  socket_.leave_thread();
  close_after_reply();
}

void Connection::close_now() {
  // A closed socket would keep its unread replies in this process's memory limit for minutes.
  if (socket_share_ != SocketMemory::kUnlimited && socket_.is_full()) net::reset_connection(socket_.fd());
  closing = leaving = true;
  server_.client_memory.forget(*this);
  close_when_sent_ = false;
  turn_.close_soon(*this);
}

void Connection::drop() {
  if (link_ != nullptr && !leaving) link_->set_lost();
  close_now();
}

void Connection::free_buffers(bool input_too) {
  if (!in_request_) {
    replies_.clear();
    long_parts_.clear();
  }
  if (input_too) input_.clear();
}

// A proxy gives up its links after 15 s of silence, and its clients resume on new ones, so the old ones are of no use.
Seconds Connection::host_patience() const {
  const Seconds usual = net::HostWatch::keepalive_patience(Seconds(server_.settings.tcp_keepalive_seconds));
  if (link_ == nullptr && !is_channel()) return usual;
  return usual == Seconds(0) ? kProxyHostPatience : std::min(usual, kProxyHostPatience);
}

void Connection::tend() {
  if (!leaving && host_.has_vanished(socket_.fd(), host_patience(), server_.now())) {
    log::verbose("Closing client id={} addr={}, because its host has stopped responding.", client_id, remote_);
    drop();
  }
  limit_socket();
  if (input_ended_ && stands_still()) drop();
  check_output_limit();
  // A client whose reply waits for the disk or the voters is not idle, unless it has stopped reading.
  if ((waits_at_gate() || withheld_) && !socket_.waits_writable()) last_interaction = server_.now();
  const Nanos idle = server_.now() - last_interaction;
  input_.tend(idle);
  if (link_ != nullptr) link_->tend(idle);
  if (idle > kQuiet) socket_.free_buffers();
  replies_.tend(server_.settings.reply_buffer, idle, server_.now(), server_.stats);
}

// --- Output.

void Connection::keep_message(size_t begin) {
  if (!in_request_ || reply_mode == ReplyMode::on) return;
  complete_output(begin);
  kept_messages_.append(output_, begin);
}

void Connection::message_came(size_t begin) {
  if (reply().refused()) close_now();  // The message is incomplete, and the client must not miss it without noticing.
  if (closing) return cut_output(begin);  // no limit holds for it any more
  messages_ += output_.size() - begin;
  for (const resp::LongPart& part : long_parts_) messages_ += part.at >= begin ? part.bytes.size() : 0;
  if (!replying && late_messages_.empty()) return keep_message(begin);
  complete_output(begin);
  late_messages_.append(output_, begin);
  output_.resize(begin);
}

void Connection::answered_late(size_t begin) {
  if (reply_mode == ReplyMode::on) return;
  cut_output(begin);
  wait_without_reply();
  if (reply_mode == ReplyMode::skipping) reply_mode = ReplyMode::on;
}

void Connection::add_late_messages() {
  if (!late_messages_.empty()) output_ += std::exchange(late_messages_, {});
}

void Connection::take_message(const std::shared_ptr<SharedMessage>& message) {
  if (closing) return;
  if (being_written()) return Session::take_message(message);
  messages_ += message->text().size();
  place_long_parts();  // they belong before it
  replies_.add(message);
}

void Connection::place_long_parts() {
  if (!long_parts_.empty()) [[unlikely]]
    replies_.add_parts(long_parts_, server_.output_memory);
}

void Connection::complete_output(size_t begin) {
  for (; !long_parts_.empty() && long_parts_.back().at >= begin; long_parts_.pop_back()) {
    output_.insert(long_parts_.back().at, long_parts_.back().bytes);
  }
}

void Connection::cut_output(size_t begin) {
  while (!long_parts_.empty() && long_parts_.back().at >= begin) long_parts_.pop_back();
  output_.resize(begin);
}

bool Connection::waits_at_gate() const { return replies_.held() || dropped_offset_ > server_.gate().released(); }

// A client takes any later reply as proof that its earlier commands have succeeded. So it waits at the gate, and may be
// disconnected there, as if the dropped reply were still in its output.
void Connection::wait_without_reply() {
  ReplyGate& gate = server_.gate();
  if (!gate.holding() || type == ClientType::replica) return;
  dropped_offset_ = std::max(dropped_offset_, gate.take_dependence());
  if (dropped_offset_ > gate.released() && !listed.at_gate) turn_.wait_at_gate(*this);
}

bool Connection::hears_only_sentinels() const {
  return channels.size() == 1 && patterns.empty() && shard_channels.empty() && protocol() == 2 && !monitor &&
         channels.contains(std::string(kHelloChannel));
}

void Connection::pass_gate() {
  if (server_.gate().holding()) {
    uint64_t offset = std::max(server_.gate().take_dependence(), dropped_offset_);
    // The gate itself may be waiting for the replicas or the sentinels, so it must not hold the stream or the hellos.
    if (messages_unmarked_) offset = hears_only_sentinels() ? dropped_offset_ : server_.gate().produced();
    if (type == ClientType::replica) offset = 0;
    return hold_output(offset);
  }
  messages_unmarked_ = false;
  replies_.set_checked();
}

void Connection::hold_output(uint64_t offset) {
  if (!replies_.checked() && offset > server_.gate().released()) {
    replies_.hold(offset);
    if (!listed.at_gate) turn_.wait_at_gate(*this);
  }
  messages_unmarked_ = false;
  replies_.set_checked();
}

void Connection::mark_output() {
  if (being_written() || closing || replies_.checked()) return;
  link_ == nullptr ? pass_gate() : link_->close_frame();
}

size_t Connection::sendable_end() {
  if (!replies_.checked()) pass_gate();
  return replies_.sendable_end(server_.gate().released());
}

void Connection::output_ready() {
  // The end of the client's own request marks its output for the gate. Other output may come from the middle of another
  // client's request, before its effects are logged: it is marked when it is sent, since the offset is known then.
  messages_unmarked_ |= !in_request_;
  if (!being_written()) {
    add_late_messages();
    place_long_parts();
  }
  make_block_if_full();
  check_output_limit();
  turn_.flush_soon(*this);
}

void Connection::send_ahead() {
  if (listed.to_close) return;
  flush();
  server_.count_memory(*this);
}

void Connection::make_block_if_full() {
  if (replies_.worth_block() && !being_written()) replies_.make_block();
}

// A replica's stream must be in the kernel before any reply, and a site link may need a wide window. A trunk limits
// itself, and starts as a connection that is detached.
void Connection::limit_socket() {
  const bool exempt = type == ClientType::replica || type == ClientType::site || is_channel() || next_owner_ != nullptr;
  const int share = exempt ? SocketMemory::kUnlimited : server_.socket_memory.share();
  if (std::exchange(socket_share_, share) == share) return;
  net::limit_buffers(socket_.fd(), share == SocketMemory::kUnlimited ? std::nullopt : std::optional(share));
}

// Returns false if nothing may be sent now.
bool Connection::prepare_sending() {
  // A command in progress may serve others meanwhile. finish_batch() comes back to this.
  if (in_request_ || withheld_) return false;
  if (!replying) place_long_parts();
  if (link_ != nullptr && !leaving) [[unlikely]] {
    if (replying) return false;
    link_->close_frame();
    if (socket_.waits_writable()) make_block_if_full();
  }
  if (socket_.waits_writable() || (closing && !close_when_sent_)) return false;
  if (write_unanswered && output_bytes() > 0 && !server_.may_acknowledge()) {
    drop();
    return false;
  }
  replies_.note_peak();
  limit_socket();
  return true;
}

net::SendBatch::Output Connection::output_for_batch() {
  if (!socket_.is_plain() || source_waits_ || !prepare_sending()) return {};
  return {socket_.fd(), replies_.unsent(sendable_end())};
}

void Connection::sent_in_batch(size_t count) {
  replies_.count_sent(count);
  count_sent({.count = count});
}

void Connection::flush() {
  if (!prepare_sending()) return;
  if (source_waits_ && source_ == nullptr) return close_now();
  if (source_waits_ && !send_source()) return;
  if (!send_replies(sendable_end())) return;
  if (output_bytes() > 0) return check_output_limit();
  restart_output();
  if (source_ != nullptr && !close_when_sent_ && !send_source()) return;
  if (!close_when_sent_ || !socket_.confirm_sent()) return;
  close_now();
  if (auto transport = next_owner_ ? socket_.release() : nullptr) (*next_owner_)(std::move(transport));
}

void Connection::restart_output() {
  replies_.restart();
  over_soft_limit_ = false;
  write_unanswered = false;
  messages_ = 0;
}

// Sends what is before `end`, in one write. Returns false if some of it is left.
bool Connection::send_replies(size_t end) {
  if (replies_.sent() == end) return true;
  // An I/O thread fills all of its sockets before the executor can measure them, so it gets only a share for each.
  const size_t most = socket_.writes_on_thread() ? replies_.sent() + static_cast<size_t>(socket_share_) : end;
  if (!count_sent(replies_.send(socket_, std::min(end, most)))) return false;
  if (replies_.sent() == end) return true;
  turn_.flush_soon(*this);
  return false;
}

bool Connection::send_source() {
  size_t burst = 0;
  while (burst < kBurst) {
    const std::string_view bytes = source_->next();
    if (bytes.empty() || source_ == nullptr) return true;
    const net::Transfer sent = socket_.write_some(bytes);
    source_waits_ = sent.must_wait();
    if (!count_sent(sent)) return false;
    source_->consumed(sent.count);
    if (source_ == nullptr) return true;
    burst += sent.count;
  }
  turn_.flush_soon(*this);
  return true;
}

// Counts a write. Returns false if the socket is full (then waits for it) or broken (then closes the connection).
bool Connection::count_sent(net::Transfer sent) {
  if (sent.status == net::IoStatus::done) {
    server_.stats.output_bytes += sent.count;
    sent_bytes += sent.count;
    ++server_.stats.writes;
    ++server_.stats.by_thread[socket_.thread_number()].writes;
    server_.stats.threaded_writes += socket_.writes_on_thread() ? 1 : 0;
    server_.socket_memory.count(sent.count);
    return true;
  }
  if (!sent.must_wait()) {
    drop();
    return false;
  }
  make_block_if_full();  // more output may follow, and must not cause a copy of what is there
  socket_.wait_writable(sent.status);
  full_since_ = server_.now();
  if (!authenticated) check_output_limit();
  return false;
}

void Connection::writable() {
  server_.refresh_now();
  last_interaction = server_.now();
  // A client that is leaving may have had its output freed.
  if (const size_t count = socket_.take_sent_of_loan(); count > 0 && !leaving) {
    sent_in_batch(count);
    if (output_bytes() == 0 && !being_written()) restart_output();
    server_.client_memory.count(*this);  // Otherwise other clients could be evicted for output that has been sent.
  }
  turn_.flush_soon(*this);
}

void Connection::check_output_limit() {
  if (closing) return;
  const OutputLimit& limit = server_.output_limit(type);
  const size_t pending = output_bytes();
  bool over = limit.hard_bytes > 0 && pending >= limit.hard_bytes;
  // A resumed link gets its recorded frames before it can log in, and no further replies until its replay has ended.
  over |= pending >= kStrangersOutput && socket_.is_full() && !server_.admits(*this) &&
          (link_ == nullptr || !link_->replaying());
  if (limit.soft_bytes > 0 && pending >= limit.soft_bytes) {
    if (!over_soft_limit_) {
      over_soft_limit_ = true;
      soft_limit_since_ = server_.now();
    }
    over |= server_.now() - soft_limit_since_ > limit.soft_period;
  } else {
    over_soft_limit_ = false;
  }
  if (!over) return;
  ++server_.stats.output_limit_disconnections;
  log::warning(
      "Client id={} addr={} name={} omem={} scheduled to be closed ASAP for overcoming of output buffer limits.",
      client_id, remote_, name, pending);
  close_now();
}

bool Connection::stands_still() const {
  // A channel's window is much smaller than a socket's buffers, so every burst fills it for a moment.
  if (!socket_.is_full() || (is_channel() && server_.now() - full_since_ < kChannelPatience)) return false;
  return messages_ > output_bytes() / 2 || server_.now() - std::max(full_since_, last_heard) > kPatience;
}

bool Connection::reply_too_long() {
  check_output_limit();
  return Session::reply_too_long();
}

// The executor serves replicas itself: the stream must be in the kernel before any reply, or a crash of the process could
// lose acknowledged writes.
void Connection::set_output_source(OutputSource* source) {
  source_ = source;
  if (source == nullptr) return;
  socket_.leave_thread();
  turn_.flush_soon(*this);
}

}  // namespace holdfast::server
