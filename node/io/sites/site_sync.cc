#include "node/io/sites/site_sync.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <cerrno>
#include <optional>
#include <utility>
#include <vector>

#include "common/log/log.h"
#include "node/io/persistence/persistence_driver.h"
#include "node/io/replication/payload_spool.h"
#include "node/io/replication/stream_spill.h"
#include "node/sites/messages.h"

namespace holdfast::node {

// Sends one snapshot. It passes from the snapshot thread through a pipe and a small buffer, so the peer sets the pace.
// A snapshot that waits blocks all others and keeps what clients overwrite, so the buffer may then spill to disk.
class SiteSync::Donation : public std::enable_shared_from_this<Donation> {
 public:
  Donation(const Environment& env, sites::ConnectionId connection)
      : env_(env),
        connection_(connection),
        pipe_(env.io),
        spill_(env.io, env.files, unsent_, fmt::format("temp-site-{}-{}.spill", env.options.port, connection),
               {.arrived = env.wake,
                .write_failed = [](const auto& why) { log::warning("Can't buffer a site sync on disk: {}", why); },
                .write_recovered = [] {},
                .read_failed = [this](const std::string& why) { outcome_ = fail("{}", why); }}) {
    spill_.set_directory(env.options.dir);
    unsent_.start(0);
    unsent_.set_store(&spill_, kBufferBytes);
    unsent_.set_spill_limit(env.options.replication.spill_limit_bytes);
    hold_ = unsent_.hold(0);
  }

  sites::ConnectionId connection() const { return connection_; }
  // Returns whether the object is no longer needed, and its destructor will not wait for a disk.
  bool retired() const { return ended_ && spill_.stopped(); }

  Result<> poll() {
    if (ended_) return {};
    const Instant now = env_.node.clock().now();
    if (!started_) {
      if (env_.snapshots.running() || env_.node.loading()) return {};
      started_ = progressed_ = now;
      outcome_ = start();
      env_.snapshot_taken();
    }
    if (outcome_) read_pipe(now);
    if (outcome_) send(now);
    if (outcome_ && now - progressed_ > env_.options.replication.timeout) {
      outcome_ = fail("the peer has not read any of it within repl-timeout");
    }
    if (!outcome_) end();
    return outcome_;
  }

  void end() {
    if (std::exchange(ended_, true)) return;
    if (saving_ && env_.snapshots.running() == SnapshotPurpose::transfer) env_.snapshots.cancel();
    close_pipe();
    unsent_.release(hold_);
    spill_.stop();
  }

 private:
  static constexpr size_t kPieceBytes = 256 * 1024;
  static constexpr int kPiecesPerPoll = 4;
  static constexpr uint64_t kBufferBytes = 4 * 1024 * 1024;
  static constexpr uint64_t kSpillAtHeldBytes = 8 * 1024 * 1024;
  static constexpr Seconds kSpillAfter{5};

  Result<> start() {
    int ends[2];
    if (::pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) return fail_errno(errno, "pipe");
    (void)::fcntl(ends[0], F_SETPIPE_SZ, static_cast<int>(kPieceBytes * kPiecesPerPoll));
    boost::system::error_code unwatched;
    pipe_.assign(ends[0], unwatched);
    if (unwatched) ::close(ends[0]);
    const auto saved = [weak = weak_from_this()](Result<> outcome) {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->saving_ = false;
      if (!outcome) self->outcome_ = std::move(outcome);
      self->env_.wake();
    };
    const Result<> started =
        unwatched ? fail("pipe: {}", unwatched.message()) : env_.persistence.rdb().snapshot_for_site(ends[1], saved);
    ::close(ends[1]);
    saving_ = started.has_value();
    piece_.resize(kPieceBytes);
    return started;
  }

  bool may_read(Instant now) const {
    if (!pipe_.is_open()) return false;
    if (unsent_.size() < kBufferBytes) return true;
    const bool pressed = now - *started_ >= kSpillAfter || env_.snapshots.held_bytes() >= kSpillAtHeldBytes;
    return pressed && unsent_.can_spill() && unsent_.unwritten() < kBufferBytes;
  }

  void read_pipe(Instant now) {
    for (int left = kPiecesPerPoll; left > 0 && may_read(now); --left) {
      const ssize_t count = ::read(pipe_.native_handle(), piece_.data(), piece_.size());
      if (count == 0) close_pipe();
      if (count <= 0) break;
      unsent_.append({piece_.data(), static_cast<size_t>(count)});
    }
    if (!may_read(now) || std::exchange(awaits_pipe_, true)) return;
    pipe_.async_wait(Pipe::wait_read, [weak = weak_from_this()](boost::system::error_code) {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->awaits_pipe_ = false;
      self->env_.wake();
    });
  }

  void close_pipe() {
    boost::system::error_code ignored;
    pipe_.close(ignored);
  }

  void send(Instant now) {
    for (int left = kPiecesPerPoll; left > 0 && env_.links.has_room(connection_); --left) {
      progressed_ = now;
      const std::span<const char> bytes = unsent_.read(hold_);
      const bool last = sent_ == unsent_.end() && !pipe_.is_open() && !saving_;
      if (bytes.empty() && !last) return;
      env_.links.send(connection_, sites::encode_message(sites::SnapshotPiece{last, {bytes.data(), bytes.size()}}));
      if (last) {
        log::notice("Site sync: sent a snapshot of {} bytes", sent_);
        return end();
      }
      sent_ += static_cast<int64_t>(bytes.size());
      unsent_.move_hold(hold_, sent_);
      env_.wake();
    }
  }

  using Pipe = boost::asio::posix::stream_descriptor;

  const Environment& env_;
  const sites::ConnectionId connection_;
  Pipe pipe_;
  std::vector<char> piece_;
  StreamBacklog unsent_{0, kPieceBytes};
  StreamSpill spill_;
  StreamBacklog::HoldId hold_ = 0;
  int64_t sent_ = 0;
  std::optional<Instant> started_;
  Instant progressed_;  // when the connection last had room
  Result<> outcome_;
  bool saving_ = false;
  bool awaits_pipe_ = false;
  bool ended_ = false;
};

// Stores one snapshot as it arrives, and then hands it to the DatasetRestorer.
class SiteSync::Reception {
 public:
  Reception(const Environment& env, sites::ConnectionId connection)
      : env_(env),
        connection_(connection),
        spool_(env.files),
        stored_(spool_.begin(temporary_site_path(env.options.dir), std::nullopt)) {}

  sites::ConnectionId connection() const { return connection_; }
  bool complete() const { return completed_.has_value(); }
  const Result<>& stored() const { return stored_; }

  void add(std::string_view piece, bool last) {
    if (stored_) stored_ = spool_.append(piece);
    if (last) completed_ = env_.node.clock().now();
    if (last || !stored_) env_.wake();
  }

  // Returns the outcome once there is one. A failure is reported no sooner than `delay` after the last piece.
  std::optional<Result<>> install(Seconds delay) {
    const Nanos waited = env_.node.clock().now() - *completed_;
    if (!restoring_ && !outcome_) {
      const auto done = [this](const Result<>& outcome) {
        outcome_ = outcome;
        env_.wake();
      };
      const Result<> begun = stored_ ? env_.persistence.restorer().begin_site_sync(spool_.path(), done) : stored_;
      restoring_ = begun.has_value();
      // A short pause of writes should not cost another transfer.
      if (!begun && !(begun.error().text.starts_with("TRYAGAIN") && waited < kPausePatience)) {
        log::warning("Site sync of {} failed: {}", spool_.path(), begun.error().text);
        outcome_ = begun;
      }
    }
    return outcome_ && (outcome_->has_value() || waited >= delay) ? outcome_ : std::nullopt;
  }

 private:
  static constexpr Seconds kPausePatience{10};

  const Environment& env_;
  const sites::ConnectionId connection_;
  PayloadSpool spool_;
  Result<> stored_;
  std::optional<Instant> completed_;
  bool restoring_ = false;
  std::optional<Result<>> outcome_;
};

SiteSync::SiteSync(Environment environment) : env_(std::move(environment)) {}

SiteSync::~SiteSync() = default;

void SiteSync::send_snapshot(sites::ConnectionId connection) {
  donations_.push_back(std::make_shared<Donation>(env_, connection));
  env_.wake();
}

void SiteSync::receive_snapshot(sites::ConnectionId connection, std::string_view piece, bool last) {
  if (reception_ == nullptr) reception_ = std::make_unique<Reception>(env_, connection);
  reception_->add(piece, last);
}

void SiteSync::closed(sites::ConnectionId connection) {
  for (const auto& donation : donations_) {
    if (donation->connection() == connection) donation->end();
  }
  if (reception_ != nullptr && reception_->connection() == connection && !reception_->complete()) reception_.reset();
}

void SiteSync::poll() {
  for (const auto& donation : donations_) {
    if (const Result<> sent = donation->poll(); !sent) {
      env_.failed(donation->connection(), "this site's snapshot could not be sent: " + sent.error().text);
    }
  }
  donations_.remove_if([](const auto& donation) { return donation->retired(); });
  if (installing()) {
    // The next machine asks for another snapshot, so a lasting failure would otherwise keep the donor busy.
    constexpr int kLongestDelay = 30;
    const std::optional<Result<>> outcome = reception_->install(Seconds(failures_));
    if (!outcome) return;
    failures_ = outcome->has_value() ? 0 : std::min(failures_ + 1, kLongestDelay);
    reception_.reset();
    env_.installed(*outcome);
  } else if (reception_ != nullptr && !reception_->stored()) {
    env_.failed(reception_->connection(), "the peer's snapshot cannot be stored: " + reception_->stored().error().text);
  }
}

bool SiteSync::installing() const { return reception_ != nullptr && reception_->complete(); }

}  // namespace holdfast::node
