#include "node/io/archive/source_link.h"

#include <array>
#include <thread>
#include <utility>

#include "common/base/text.h"
#include "common/resp/writer.h"

namespace holdfast::node {

namespace {

constexpr Seconds kSourceConnectTimeout{5};
constexpr Seconds kLongestSilence{60};  // the default of repl-timeout
constexpr size_t kLongestReplyLine = size_t{64} << 10;
constexpr size_t kReadBytes = size_t{256} << 10;
// Waking up for each packet would cost more than all other work. This process has nothing urgent to do meanwhile.
constexpr Millis kGatherTime{20};

}  // namespace

SourceLink::SourceLink(boost::asio::io_context& io, const Clock& clock, const Endpoint& node,
                       net::Encryption* encryption, const HandshakeSettings& settings, Handlers handlers)
    : clock_(clock),
      node_(node),
      handlers_(std::move(handlers)),
      payload_only_(settings.payload_only),
      handshake_(settings),
      position_(settings.resume.value_or(HistoryPosition())),
      heard_(clock.now()),
      buffer_(kReadBytes, '\0') {
  connector_ = net::Connector::start(
      io, {.address = node, .source_address = "", .timeout = kSourceConnectTimeout, .encryption = encryption},
      [this, &io](Result<std::unique_ptr<net::Transport>> transport) {
        if (!transport) return end(transport.error());
        stream_ = std::make_unique<net::Stream>(io, *std::move(transport), static_cast<net::StreamEvents&>(*this));
        if (stream_->fd() < 0) return end({"the connection cannot be watched"});
        stream_->start();
        send(handshake_.start().send);
      });
}

SourceLink::~SourceLink() { connector_->cancel(); }

void SourceLink::keep_alive(bool tell_offset) {
  if (clock_.now() - heard_ >= kLongestSilence) end({"the node has sent nothing for a minute"});
  if (phase_ == Phase::stream) acknowledge(tell_offset ? position_.offset : 0);
}

void SourceLink::drain() {
  if (stream_ != nullptr) readable();
}

void SourceLink::readable() {
  constexpr int kReadsPerTurn = 16;  // Timers and the other links must get their turn.
  size_t received = 0;
  for (int reads = 0; !ended_; ++reads) {
    if (reads == kReadsPerTurn) return stream_->read_again();
    const net::Transfer read = stream_->read_some(buffer_);
    if (read.is_over())
      return end({read.status == net::IoStatus::ended ? "the node has closed it" : stream_->problem()});
    if (read.must_wait()) {
      stream_->wait_readable(read.status);
      break;
    }
    heard_ = clock_.now();
    received += read.count;
    if (auto taken = take({buffer_.data(), read.count}); !taken) return end(taken.error());
  }
  if (phase_ == Phase::stream && received > 0 && received < kReadBytes / 8) std::this_thread::sleep_for(kGatherTime);
}

Result<> SourceLink::take(std::string_view bytes) {
  while (!bytes.empty() && !ended_ && phase_ != Phase::stream) {
    if (auto taken = phase_ == Phase::handshake ? take_handshake(bytes) : take_payload(bytes); !taken) return taken;
  }
  if (bytes.empty() || ended_) return {};
  position_.offset += static_cast<int64_t>(bytes.size());
  return handlers_.stream(bytes);
}

Result<> SourceLink::take_handshake(std::string_view& bytes) {
  const size_t line_end = bytes.find('\n');
  line_ += bytes.substr(0, line_end);
  bytes.remove_prefix(line_end == std::string_view::npos ? bytes.size() : line_end + 1);
  if (line_.size() > kLongestReplyLine) return fail("the server does not speak the replication protocol");
  if (line_end == std::string_view::npos) return {};
  const HandshakeStep step = handshake_.line(trim(line_));
  line_.clear();
  switch (step.verdict) {
    case HandshakeStep::Verdict::going_on:
      send(step.send);
      return {};
    case HandshakeStep::Verdict::full_resync:
      position_ = step.position;
      phase_ = Phase::payload;
      handlers_.full_sync_begins();
      return {};
    case HandshakeStep::Verdict::resumed:
      position_.id = step.new_id.value_or(position_.id);
      phase_ = Phase::stream;
      return handlers_.resumed(position_);
    case HandshakeStep::Verdict::retry_later:
    case HandshakeStep::Verdict::failed:
      break;
  }
  return fail("{}", in_quotes(step.notices.empty() ? "" : step.notices.back().text.substr(0, 300)));
}

Result<> SourceLink::take_payload(std::string_view& bytes) {
  const auto step = payload_.feed(bytes);
  if (!step) return std::unexpected(step.error());
  bytes.remove_prefix(step->consumed);
  for (const std::string_view part : {std::string_view(step->held), step->data}) {
    if (part.empty()) continue;
    if (auto stored = handlers_.payload(part); !stored) return stored;
  }
  if (!step->done) return {};
  if (auto stored = handlers_.payload_ends(position_); !stored) return stored;
  phase_ = Phase::stream;
  if (payload_only_) end({"the payload is complete"});
  acknowledge(0);  // After a diskless sync, the stream starts only with this.
  return {};
}

void SourceLink::acknowledge(int64_t offset) {
  if (!output_.empty()) return;
  const std::string number = std::to_string(offset);
  std::string command;
  resp::Writer(command).command(std::array<std::string_view, 3>{"REPLCONF", "ACK", number});
  send(command);
}

void SourceLink::send(std::string_view bytes) {
  output_ += bytes;
  while (!output_.empty() && !ended_) {
    const net::Transfer written = stream_->write_some(output_);
    if (written.must_wait()) return stream_->wait_writable(written.status);
    if (written.is_over()) return stream_->read_again();  // What the node has sent before is still wanted.
    output_.erase(0, written.count);
  }
}

void SourceLink::end(Error error) {
  if (!ended_) ended_ = std::move(error);
  if (stream_ != nullptr && stream_->fd() >= 0) stream_->close();
}

}  // namespace holdfast::node
