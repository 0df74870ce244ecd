#include "node/io/replication/primary_link.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <boost/asio/post.hpp>
#include <cstring>
#include <iterator>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"
#include "common/net/encryption.h"
#include "common/net/socket.h"
#include "common/net/stream.h"
#include "common/resp/long_arguments.h"
#include "common/resp/writer.h"
#include "node/replication/stream_scanner.h"

namespace holdfast::node {

namespace asio = boost::asio;
using asio::ip::tcp;
using boost::system::error_code;

namespace {

constexpr size_t kReadBuffer = 256 * 1024;
constexpr size_t kKeepBuffer = 4 * 1024 * 1024;  // frees a buffer that grew beyond this for a large command
constexpr int64_t kProgressStep = 64 * 1024;     // bytes of a large command between two reports to a strict primary
// A vanished host refuses nothing. This lets the kernel send three SYNs, and then the name is looked up again.
constexpr Millis kConnectTimeout{3500};
constexpr size_t kMaxUnapplied = 128 * 1024 * 1024;  // that is received during a slow read
// A strict primary sends a marker every second. If no failover has followed its loss for long, none may be coming.
constexpr Millis kPrimaryIsSilent{1500};
constexpr Seconds kFailoverIsLikely{60};

std::string receiving_text(const Progress& bytes) {
  const auto ratio = bytes.ratio();
  const double megabytes = static_cast<double>(bytes.done) / 1e6;
  if (!ratio) return fmt::format("MASTER <-> REPLICA sync: {:.0f} MB received", megabytes);
  return fmt::format("MASTER <-> REPLICA sync: {:.1f} % of {:.0f} MB received{}", 100 * *ratio,
                     static_cast<double>(bytes.total) / 1e6, time_left_text(bytes));
}

}  // namespace

// One connection. Pending handlers compare theirs with `connection_`, and do nothing if it has been replaced.
struct PrimaryLink::Connection final : std::enable_shared_from_this<Connection>, net::StreamEvents {
  explicit Connection(PrimaryLink& link) : link(link), socket(link.env_.io), input(kReadBuffer) {}

  PrimaryLink& link;
  std::string host;                         // as configured
  tcp::socket socket;                       // until it is connected; then
  net::Encryption* shakes_hands = nullptr;  // with the primary, if there is TLS; then
  net::Encryption::HandshakeId handshake = 0;
  std::unique_ptr<net::Stream> stream;  // null: closed, or not yet connected
  std::vector<char> input;
  resp::LongArguments long_arguments;  // of the command at `begin`
  size_t begin = 0, end = 0;
  bool heard = false;  // something from the primary
  bool deaf = false;   // the primary takes nothing any more
  std::string output;

  // During a slow read, another thread receives into `ahead`. The executor must process that before it reads again.
  std::string ahead;
  std::optional<StreamScanner> scanner;
  bool ended_ahead = false, has_unprocessed = false;

  void readable() override { link.read(shared_from_this()); }
  void writable() override { link.write(shared_from_this()); }
  void close() {
    error_code ignored;
    socket.close(ignored);
    if (shakes_hands != nullptr) std::exchange(shakes_hands, nullptr)->give_up(handshake);
    stream.reset();
  }

  std::string_view unread() const { return {input.data() + begin, end - begin}; }
  // Returns the room for a read after `end`.
  std::span<char> room() {
    make_room();
    return std::span(input).subspan(end, std::min(input.size() - end, resp::LongArguments::kReadAtOnce));
  }
  // Keeps the unread bytes.
  void make_room() {
    if (begin == end) {
      begin = end = 0;
      if (input.size() > kKeepBuffer) std::vector<char>(kReadBuffer).swap(input);
    }
    if (input.size() - end >= kReadBuffer / 4) return;
    std::memmove(input.data(), input.data() + begin, end - begin);
    end -= begin;
    begin = 0;
    // Doubles as bytes arrive, regardless of the length that a command announces.
    if (input.size() - end < kReadBuffer / 4) input.resize(input.size() * 2);
  }
};

PrimaryLink::PrimaryLink(Environment environment)
    : env_(std::move(environment)),
      machine_(env_.config, &env_.judge),
      heard_at_(env_.clock.now()),
      spool_(env_.files),
      resolver_(env_.io),
      timer_(env_.io),
      connect_timer_(env_.io) {}

PrimaryLink::~PrimaryLink() {
  *alive_ = false;
  if (connection_) connection_->close();
}

template <class Event>
void PrimaryLink::run(Event event) {
  LinkActions actions;
  event(actions);
  perform(actions);
  arm_timer();
}

void PrimaryLink::follow(const Endpoint& primary) {
  run([&](LinkActions& actions) { machine_.start(primary, env_.clock.now(), actions); });
}

void PrimaryLink::retry_load_soon() {
  run([&](LinkActions&) { machine_.retry_load_soon(env_.clock.now()); });
}

void PrimaryLink::stop() {
  run([&](LinkActions& actions) { machine_.stop(actions); });
}

bool PrimaryLink::abandon_load() {
  if (!loading_) return true;
  if (!env_.host.abandon_load()) return false;
  loading_ = false;
  ++load_number_;
  return true;
}

bool PrimaryLink::kill() {
  if (!connection_ || machine_.loading()) return false;
  run([&](LinkActions& actions) { machine_.connection_lost(env_.clock.now(), "killed by a client", actions); });
  return true;
}

int64_t PrimaryLink::read_offset() const {
  int64_t offset = env_.stream.offset() + static_cast<int64_t>(forwarder_.held());
  if (connection_ && machine_.state() == LinkState::connected)
    offset += static_cast<int64_t>(connection_->unread().size() + connection_->long_arguments.bytes());
  return offset;
}

void PrimaryLink::arm_timer() {
  const Instant deadline = machine_.deadline();
  if (deadline == Instant::max()) return timer_.stop();
  timer_.start(std::max(deadline - env_.clock.now(), Nanos(0)),
               [this] { run([&](LinkActions& actions) { machine_.tick(env_.clock.now(), actions); }); });
}

// --- Actions.

void PrimaryLink::perform(LinkActions& actions) {
  // Iterates by index, as an action that fails may append more.
  for (size_t i = 0; i < actions.size(); ++i) {
    std::visit([this](auto& action) { perform(action); }, actions[i]);
    if (!spool_error_.empty()) machine_.spool_failed(env_.clock.now(), std::exchange(spool_error_, {}), actions);
  }
}

void PrimaryLink::perform(Notice& notice) { log::write(notice.level, notice.text); }

void PrimaryLink::perform(link_action::Connect& action) {
  const auto connection = std::make_shared<Connection>(*this);
  connection->host = action.to.host;
  connection_ = connection;
  error_code not_numeric;
  const auto address = asio::ip::make_address(action.to.host, not_numeric);
  if (!not_numeric) {
    connect_to(connection, {address, action.to.port});
    return;
  }
  resolver_.look_up(action.to.host, [this, connection, port = action.to.port](const net::Resolver::Addresses& found) {
    if (connection != connection_) return;
    if (!found) return lost(connection, found.error().text);
    connect_to(connection, {(*found)[failed_connects_ % found->size()], port});
  });
}

void PrimaryLink::connect_to(std::shared_ptr<Connection> connection, const tcp::endpoint& to) {
  error_code failed;
  connection->socket.open(to.protocol(), failed);
  if (!failed && !env_.config.bind_source.empty())
    net::bind_source(connection->socket.native_handle(), env_.config.bind_source);
  const auto tried = [this, alive = alive_, connection](error_code error) {
    if (!*alive || connection != connection_) return;
    connect_timer_.stop();
    if (error) {
      lost(connection, error.message());
      return;
    }
    error_code ignored;
    const int fd = connection->socket.release(ignored);
    net::set_no_delay(fd, true);
    if (env_.config.encryption == nullptr) return connected(connection, std::make_unique<net::SocketTransport>(fd));
    const auto done = [this, alive, connection](Result<std::unique_ptr<net::Transport>> transport) {
      connection->shakes_hands = nullptr;
      if (!*alive || connection != connection_) return;
      if (!transport) return lost(connection, transport.error().text);
      connected(connection, std::move(*transport));
    };
    connection->shakes_hands = env_.config.encryption;
    connection->handshake = connection->shakes_hands->connect(fd, {connection->host}, done);
  };
  if (failed) {
    asio::post(env_.io, [tried, failed] { tried(failed); });
    return;
  }
  connect_timer_.start(kConnectTimeout, [this] { lost(std::shared_ptr(connection_), "Connection timed out"); });
  connection->socket.async_connect(to, tried);
}

void PrimaryLink::connected(const std::shared_ptr<Connection>& connection, std::unique_ptr<net::Transport> transport) {
  connection->stream = std::make_unique<net::Stream>(env_.io, std::move(transport), *connection);
  if (connection->stream->fd() < 0) return lost(connection, "no room to watch the socket");
  connection->stream->start();
  const auto greeting = env_.commits.greeting();
  // A voter must have exactly its primary's data, and this node may have diverged before strict mode was enabled.
  if (greeting && greeting->promised > 0 && env_.unapplied.count() > 0 && env_.stream.resume_position()) {
    env_.disconnect_replicas("a command of the primary could not be applied");
    env_.stream.forget_history();
  }
  greeted_as_ = greeting ? std::optional(greeting->copy) : std::nullopt;
  run([&](LinkActions& actions) {
    machine_.connected(env_.clock.now(), env_.stream.resume_position(), actions, env_.wants_takeover(), greeting);
  });
}

void PrimaryLink::perform(link_action::Close&) {
  resolver_.cancel();
  connect_timer_.stop();
  if (connection_) {
    if (connection_->stream == nullptr) ++failed_connects_;
    connection_->close();
    connection_.reset();
  }
  // During a load, the loader owns the file.
  if (!loading_) spool_.remove();
  forwarder_.reset();
  env_.commits.link_closed();
  full_sync_reason_.reset();
  sync_awaited_.reset();
  asked_commit_ = false;
  reported_ = 0;
  report_.end();
}

void PrimaryLink::lost(const std::shared_ptr<Connection>& connection, const std::string& reason) {
  if (connection != connection_) return;
  run([&](LinkActions& actions) { machine_.connection_lost(env_.clock.now(), reason, actions); });
}

void PrimaryLink::perform(link_action::Send& action) { send(std::move(action.bytes)); }

void PrimaryLink::perform(link_action::Acknowledge&) {
  std::string bytes;
  acknowledged_ = env_.commits.countable();
  const std::string offset = std::to_string(acknowledged_);
  std::array<std::string_view, 7> argv{"REPLCONF", "ACK", offset};
  size_t words = 3;
  const auto add = [&](std::string_view name, std::optional<int64_t> value, std::string& text) {
    if (!value) return;
    text = std::to_string(*value);
    argv[words++] = name;
    argv[words++] = text;
  };
  std::string synced, wanted;
  add("FACK", env_.host.synced_offset(), synced);
  add("WANT", env_.commits.wanted(), wanted);
  asked_commit_ = !wanted.empty();
  resp::Writer(bytes).command(std::span<const std::string_view>(argv.data(), words));
  send(std::move(bytes));
}

void PrimaryLink::send(std::string bytes) {
  if (!connection_ || connection_->stream == nullptr || connection_->deaf) return;
  connection_->output += bytes;
  write(connection_);
}

void PrimaryLink::write(const std::shared_ptr<Connection>& connection) {
  std::string& output = connection->output;
  while (!output.empty() && !connection->stream->waits_writable()) {
    const net::Transfer sent = connection->stream->write_some(output);
    if (sent.must_wait()) return connection->stream->wait_writable(sent.status);
    if (sent.is_over()) {
      output.clear();
      // The last writes of a primary that has died may still wait in the socket: the reader finds the end behind them.
      connection->deaf = machine_.state() == LinkState::connected;
      if (connection->deaf) return connection->stream->read_again();
      // Posted, as the machine may be calling this.
      return asio::post(env_.io, [this, alive = alive_, connection, reason = connection->stream->problem()] {
        if (*alive) lost(connection, reason);
      });
    }
    output.erase(0, sent.count);
  }
}

void PrimaryLink::perform(link_action::BeginSpool& action) {
  payload_begun_ = env_.clock.now();
  report_.begin(payload_begun_);
  const std::string path = join_path(env_.config.directory, fmt::format("temp-sync-in-{}.rdb", env_.config.port));
  if (auto begun = spool_.begin(path, action.bytes); !begun) fail_spool(begun.error().text);
}

void PrimaryLink::fail_spool(const std::string& reason) {
  spool_error_ = reason;
  spool_.remove();
}

void PrimaryLink::perform(link_action::Spool& action) {
  if (spool_.empty()) return;  // it failed before; the machine has closed the link
  for (const std::string_view part : {std::string_view(action.held), action.data}) {
    if (part.empty()) continue;
    if (const auto written = spool_.append(part); !written) return fail_spool(written.error().text);
  }
  const Instant now = env_.clock.now();
  const auto progress = received();
  if (progress && report_.due(now)) report_.tell(now, receiving_text(*progress));
}

std::optional<Progress> PrimaryLink::received() const {
  const auto transfer = machine_.transfer();
  if (!transfer) return std::nullopt;
  return Progress{transfer->read_bytes, transfer->total_bytes, env_.clock.now() - payload_begun_};
}

void PrimaryLink::perform(link_action::Load& action) {
  if (spool_.empty()) return;
  report_.end();
  loading_ = true;
  const uint64_t number = ++load_number_;
  const auto present = env_.stream.resume_position();
  const ReplicationHost::LoadTerms terms{.same_history = present && present->id == action.position.id,
                                         .only_with_keys = env_.judge.needs_keys(),
                                         .present = env_.stream.data_history(),
                                         .payload = action.position,
                                         .source = env_.judge.source_history(),
                                         .loaded_up_to = [this](uint64_t bytes) { spool_.forget_below(bytes); }};
  env_.host.load_payload(spool_.path(), terms,
                         [this, alive = alive_, number, position = action.position](const auto& loaded) {
                           if (*alive && number == load_number_) payload_loaded(position, loaded);
                         });
}

void PrimaryLink::payload_loaded(
    const HistoryPosition& position,
    const std::expected<ReplicationHost::LoadedPayload, ReplicationHost::LoadError>& loaded) {
  loading_ = false;
  if (!loaded) spool_.remove();
  if (!loaded && loaded.error().refused) env_.judge.refused_empty(position);
  if (loaded || loaded.error().data_lost) {
    env_.disconnect_replicas("a full resync replaced the data set");
    env_.stream.forget_history();
  }
  if (loaded) {
    env_.stream.adopt(position);
    machine_.source_dialect().after_full_sync(env_.stream.dialects(), position.offset, loaded->dialect);
    env_.commits.full_sync_loaded(machine_.upstream());
    env_.unapplied.clear();
    env_.judge.linked();
    parser_ = {};
    env_.host.begin_primary_stream(loaded->stream_db);
    env_.host.keep_payload(spool_.in_memory() ? "" : spool_.path(), !env_.config.kept_payload.empty());
    spool_.remove();
    if (connection_) env_.host.primary_connected(connection_->stream->fd());
    env_.identity_changed();
    run([&](LinkActions& actions) { machine_.loaded(env_.clock.now(), actions); });
    // The mode was switched on meanwhile, or off, or this is another copy now.
    const auto greeting = env_.commits.greeting();
    if (greeted_as_ != (greeting ? std::optional(greeting->copy) : std::nullopt)) kill();
    if (connection_) process(connection_);
  } else {
    if (loaded.error().data_lost) env_.commits.data_lost();
    run([&](LinkActions& actions) { machine_.load_failed(env_.clock.now(), loaded.error().text, actions); });
    if (loaded.error().refused) retry_load_soon();  // the primary may get its data back at any moment
  }
}

void PrimaryLink::perform(link_action::Resume& action) {
  env_.commits.stream_resumed(machine_.upstream());
  const bool new_id = env_.stream.continued_as(action.new_id);
  machine_.source_dialect().after_partial_sync(env_.stream.dialects(), env_.stream.offset(), new_id);
  env_.judge.linked();
  if (new_id) {
    log::notice("Master replication ID changed to {}", env_.stream.id().view());
    env_.disconnect_replicas("the replication ID changed");
    env_.identity_changed();
  }
  env_.host.begin_primary_stream(env_.host.primary_stream_db());
  env_.host.primary_connected(connection_->stream->fd());
}

void PrimaryLink::perform(link_action::Takeover& action) {
  if (action.what == link_action::Takeover::What::followed && machine_.upstream())
    env_.commits.primary_answered(*machine_.upstream());
  env_.takeover(action);
}

// --- Input.

void PrimaryLink::wait_for_disk(const DiskWaits& waits) {
  const bool waited = waits_for_disk();
  disk_waits_ = waits;
  if (waited && !waits_for_disk() && connection_) process(connection_);
}

void PrimaryLink::wait_for_memory(bool waits) {
  if (std::exchange(waits_for_memory_, waits) && !waits && connection_ && state() == LinkState::connected)
    process(connection_);
}

bool PrimaryLink::waits_for_disk() const {
  if (state() == LinkState::connected) return disk_waits_.stream;
  return state() == LinkState::sync ? disk_waits_.full_sync : disk_waits_.handshake;
}

// Reads until nothing is left, as an end of stream that arrives with the last bytes raises no separate event.
void PrimaryLink::read(const std::shared_ptr<Connection>& connection) {
  if (machine_.loading() || waits_for_disk() || (waits_for_memory_ && state() == LinkState::connected)) return;
  if (connection->has_unprocessed) return process(connection);
  resp::LongArguments& apart = connection->long_arguments;
  if (machine_.state() == LinkState::connected) connection->end -= apart.begin(parser_, connection->unread());
  const bool to_long = apart.receiving();
  const net::Transfer got = connection->stream->read_some(to_long ? apart.room() : connection->room());
  if (got.must_wait()) return connection->stream->wait_readable(got.status);
  if (got.is_over()) {
    // These may be the last writes of a primary that has died. pause_ended() executes them, and leads here again.
    const bool held_up = env_.host.in_command() || env_.host.stream_paused();
    if (held_up && machine_.state() == LinkState::connected && !connection->unread().empty()) return;
    std::string reason = got.status == net::IoStatus::ended ? "the primary closed it" : connection->stream->problem();
    if (!connection->heard && env_.config.encryption == nullptr) reason += " (is it a TLS port? tls-replication is no)";
    return lost(connection, reason);
  }
  connection->heard = true;
  to_long ? apart.received(got.count, parser_) : void(connection->end += got.count);
  env_.stats.net_repl_input_bytes += got.count;
  process(connection);
}

void PrimaryLink::process(const std::shared_ptr<Connection> connection) {
  if (connection->stream == nullptr || env_.host.in_command()) return;
  connection->has_unprocessed = false;
  connection->scanner.reset();
  while (connection == connection_ && !machine_.loading() && !waits_for_disk() && !connection->unread().empty()) {
    if (machine_.state() == LinkState::connected) {
      const bool all = execute_stream(connection);
      acknowledge_batch();
      if (has_strict_primary()) report_progress();
      if (!all) break;
      continue;
    }
    std::string_view input = connection->unread();
    // The payload may arrive together with the last line of the handshake.
    if (disk_waits_.full_sync && input.contains('\n')) input = input.substr(0, input.find('\n') + 1);
    size_t consumed = 0;
    run([&](LinkActions& actions) { consumed = machine_.received(env_.clock.now(), input, actions); });
    connection->begin += consumed;
    if (machine_.state() == LinkState::connected) parser_ = {};
    if (consumed == 0) break;
  }
  if (connection == connection_) connection->stream->read_again();
}

// Executes the buffered commands. Returns false if the rest cannot be executed now.
bool PrimaryLink::execute_stream(const std::shared_ptr<Connection>& connection) {
  heard_at_ = env_.clock.now();
  machine_.stream_activity(heard_at_);
  size_t prefetched = 0;  // commands that follow the current one
  while (connection == connection_ && machine_.state() == LinkState::connected && !connection->unread().empty()) {
    if (env_.host.stream_paused()) return false;
    const std::string_view input = connection->unread();
    switch (parser_.parse(input, kStreamLimits)) {
      case resp::RequestParser::Status::need_more:
        return false;
      case resp::RequestParser::Status::error:
        run([&](LinkActions& actions) {
          const std::string reason = fmt::format("Protocol error from master: {}", parser_.error());
          machine_.stream_broken(env_.clock.now(), reason, actions);
        });
        return false;
      case resp::RequestParser::Status::request:
        break;
    }
    const size_t size = parser_.consumed();
    prefetched = prefetched > 1 ? prefetched - 1 : env_.host.prefetch_stream(input.substr(size));
    {
      const memory::TextOffer offer(connection->long_arguments.texts());
      execute(input.substr(0, size), parser_.args());
    }
    connection->long_arguments.clear();
    connection->begin += size;
  }
  return true;
}

void PrimaryLink::pause_ended() {
  if (connection_) process(connection_);
  env_.host.command_ended();
}

// --- During a slow read.

int PrimaryLink::receive_ahead() {
  if (state() != LinkState::connected || connection_->ended_ahead) return -1;
  Connection& connection = *connection_;
  const size_t before = connection.ahead.size();
  const bool is_full = connection.unread().size() + before >= kMaxUnapplied;
  if (is_full || waits_for_disk() || waits_for_memory_ || !connection.long_arguments.empty() ||
      connection.long_arguments.receiving()) {
    heard_at_ = env_.clock.now();  // The silence is not the primary's.
    connection.ended_ahead = net::peer_has_closed(connection.stream->fd());
    return -1;
  }
  std::array<char, kProgressStep> buffer;
  net::Transfer got;
  do {
    got = connection.stream->read_some(buffer);
    connection.ahead.append(buffer.data(), got.count);
  } while (got.status == net::IoStatus::done && connection.unread().size() + connection.ahead.size() < kMaxUnapplied);
  connection.ended_ahead = got.is_over();
  if (connection.ahead.size() > before) heard_at_ = env_.clock.now();
  if (has_strict_primary() && !env_.host.stream_paused()) acknowledge_ahead(connection);
  return connection.ended_ahead ? -1 : connection.stream->fd();
}

void PrimaryLink::acknowledge_ahead(Connection& connection) {
  const int64_t parsed = env_.stream.offset() + static_cast<int64_t>(forwarder_.held());
  if (!connection.scanner) connection.scanner.emplace(parsed, forwarder_.in_transaction());
  StreamScanner& scanner = *connection.scanner;
  const int64_t before = scanner.complete();
  auto scanned = static_cast<size_t>(scanner.end() - parsed);
  for (const std::string_view part : {connection.unread(), std::string_view(connection.ahead)}) {
    if (scanned < part.size()) scanner.scan(part.substr(scanned));
    scanned -= std::min(scanned, part.size());
  }
  if (scanner.complete() == before || !env_.commits.acknowledges_ahead(scanner.complete())) return;
  connection.has_unprocessed = true;
  const std::string offset = std::to_string(scanner.complete());
  const std::string_view argv[] = {"REPLCONF", "ACK", offset};
  resp::Writer(connection.output).command(argv);
  connection.output.erase(0, connection.stream->write_some(connection.output).count);  // The executor sends any rest.
}

bool PrimaryLink::expects_failover() const {
  const Nanos silence = env_.clock.now() - heard_at_;
  const bool is_lost = state() != LinkState::connected || connection_->ended_ahead || silence >= kPrimaryIsSilent;
  return is_lost && silence < kFailoverIsLikely;
}

bool PrimaryLink::take_received_ahead() {
  if (!connection_) return false;
  Connection& connection = *connection_;
  if (!connection.ahead.empty()) {
    const size_t bytes = connection.ahead.size();
    if (connection.input.size() < connection.end + bytes) connection.input.resize(connection.end + bytes);
    connection.end += connection.ahead.copy(connection.input.data() + connection.end, bytes);
    std::string().swap(connection.ahead);
    connection.has_unprocessed = true;
    env_.stats.net_repl_input_bytes += bytes;
    machine_.stream_activity(heard_at_);
  }
  return connection.has_unprocessed || connection.ended_ahead;
}

// --- The stream.

// Acknowledges the offset before the request itself, as Redis does. If the log is behind, acknowledges again once it is
// synced, as a Redis primary does not say which of the two it waits for.
void PrimaryLink::acknowledge_request(std::span<const std::string_view> argv) {
  if (argv.size() > 2) env_.commits.getack_received(argv[2]);
  LinkActions actions{link_action::Acknowledge{}};
  perform(actions);
  const auto synced = env_.host.synced_offset();
  if (!synced || *synced >= env_.stream.offset()) return;
  sync_awaited_ = env_.stream.offset();
  if (argv.size() > 2 && iequals(argv[2], kGetackSynced)) env_.host.sync_log_soon();
}

bool PrimaryLink::has_strict_primary() const {
  const auto& upstream = machine_.upstream();
  return upstream && upstream->kind == Upstream::Kind::primary && machine_.state() == LinkState::connected;
}

// The primary gives up on a write after a second without progress, and a large value can take much longer to arrive.
void PrimaryLink::report_progress() {
  // A marker writes nothing to the AOF, so the durable offset would not pass it before the next tick.
  if (acknowledged_ < env_.stream.offset() && env_.config.syncs_each_write) env_.host.sync_log_soon();
  const int64_t received = read_offset();
  if (received - std::max(env_.stream.offset(), reported_) < kProgressStep) return;
  reported_ = received;
  const std::string offset = std::to_string(env_.commits.countable()), got = std::to_string(received);
  const std::string_view argv[] = {"REPLCONF", "ACK", offset, "GOT", got};
  std::string bytes;
  resp::Writer(bytes).command(argv);
  send(std::move(bytes));
}

// In strict mode, clients of the primary wait for this.
void PrimaryLink::acknowledge_batch() {
  if (!has_strict_primary() || env_.commits.countable() == acknowledged_) return;
  LinkActions actions{link_action::Acknowledge{}};
  perform(actions);
}

// One question at a time: the marker that answers it is acknowledged, with the next one.
void PrimaryLink::ask_commit() {
  if (asked_commit_ || machine_.state() != LinkState::connected || !env_.commits.wanted()) return;
  LinkActions actions{link_action::Acknowledge{}};
  perform(actions);
}

void PrimaryLink::aof_synced() {
  acknowledge_batch();
  if (!sync_awaited_ || env_.host.synced_offset().value_or(-1) < *sync_awaited_) return;
  sync_awaited_.reset();
  if (machine_.state() != LinkState::connected) return;
  LinkActions actions{link_action::Acknowledge{}};
  perform(actions);
}

void PrimaryLink::execute(std::string_view raw, std::span<const std::string_view> argv) {
  if (argv.empty()) {
    // An empty line only advances the offset.
  } else if (argv.size() >= 2 && iequals(argv[0], "replconf") && iequals(argv[1], "getack")) {
    if (argv.size() == 5 && argv[3] == kOpenSlotsWord) env_.host.read_open_slots(argv[4]);
    acknowledge_request(argv);
  } else {
    const auto connection = connection_;
    if (may_be_module_write(argv) && is_module_write(argv)) {
      env_.stream.note_module_write();
      env_.host.set_replay_dialect(env_.stream.dialect());
    }
    const uint64_t unapplied = env_.unapplied.count();
    const Result<> executed = env_.host.execute_from_primary(argv);
    if (connection != connection_) return;  // a command that ended the link is not counted
    if (env_.unapplied.count() > unapplied) {
      const bool voter = has_strict_primary();
      if (voter) env_.commits.data_lost();
      if (env_.config.stop_on_unapplied) return halt();
      if (voter) {
        return resync(fmt::format(
            "This replica could not apply the command '{}', so it loses its vote until a full sync has repaired "
            "its data. Give all nodes the same version, rename-command, databases and proto-max-bulk-len",
            env_.unapplied.last()));
      }
    }
    if (full_sync_reason_) {
      if (has_strict_primary()) env_.commits.data_lost();
      return resync(*std::exchange(full_sync_reason_, std::nullopt));
    }
    if (!executed) {
      return run(
          [&](LinkActions& actions) { machine_.stream_broken(env_.clock.now(), executed.error().text, actions); });
    }
  }
  forward(raw, argv);
}

// Appends an executed command to the stream, or keeps it until its transaction ends.
void PrimaryLink::forward(std::string_view raw, std::span<const std::string_view> argv) {
  const StreamContent content = classifier_.next(argv);
  forwarder_.take(raw, connection_->long_arguments, argv,
                  [&](std::string_view piece) { env_.stream.forward(piece, content); });
}

// A voter must not acknowledge a command that it could not apply. A full sync brings the result of that command instead.
void PrimaryLink::resync(const std::string& reason) {
  env_.disconnect_replicas("a command of the primary could not be applied");
  env_.stream.forget_history();
  run([&](LinkActions& actions) { machine_.stream_broken(env_.clock.now(), reason, actions); });
}

// Ends the link for good. Part of a transaction may have been applied, so only a full resync makes the data whole.
void PrimaryLink::halt() {
  run([&](LinkActions& actions) {
    machine_.halt(env_.clock.now(),
                  fmt::format("This replica has stopped replicating, because it cannot apply the command '{}' "
                              "(replica-stop-on-unapplied). Send it REPLICAOF to start a full sync",
                              env_.unapplied.last()),
                  actions);
  });
  env_.disconnect_replicas("a command of the primary could not be applied");
  env_.stream.forget_history();
}

}  // namespace holdfast::node
