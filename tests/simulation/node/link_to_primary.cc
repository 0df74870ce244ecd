#include "tests/simulation/node/link_to_primary.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/resp/writer.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

namespace action = node::link_action;
using node::LinkActions;

namespace {

// The argument of a marker is "<epoch>:<committed offset>".
std::optional<uint64_t> epoch_marked_by(std::span<const std::string_view> argv) {
  return argv[0] == "REPLCONF" ? parse_uint64(argv[2].substr(0, argv[2].find(':'))) : std::nullopt;
}

}  // namespace

template <class Event>
void LinkToPrimary::run(Event event) {
  LinkActions actions;
  event(node_.world().now(), actions);
  for (const node::LinkAction& action : actions) std::visit([this](const auto& each) { this->perform(each); }, action);
  arm_timer();
}

void LinkToPrimary::arm_timer() {
  if (machine_.deadline() >= timer_at_) return;
  timer_at_ = machine_.deadline();
  node_.in_turn_after(timer_at_ - node_.world().now(), [this, meant = timer_at_] {
    if (meant != timer_at_) return;
    timer_at_ = Instant::max();
    run([this](Instant now, LinkActions& due) {
      if (now >= machine_.deadline()) machine_.tick(now, due);
    });
  });
}

void LinkToPrimary::retry_load_soon() {
  run([this](Instant now, LinkActions&) { machine_.retry_load_soon(now); });
}

bool LinkToPrimary::may_change_link() const {
  if (load_ != Load::none) node_.world().fail("{} starts or stops its link during a load", node_.name());
  return load_ == Load::none;
}

void LinkToPrimary::follow(const Endpoint& primary) {
  if (!may_change_link()) return;
  run([&](Instant now, LinkActions& actions) { machine_.start(primary, now, actions); });
}

void LinkToPrimary::stop() {
  if (!may_change_link()) return;
  run([this](Instant, LinkActions& actions) { machine_.stop(actions); });
}

bool LinkToPrimary::kill() {
  if (connection_ == 0 || machine_.loading()) return false;
  ended();
  return true;
}

std::optional<RunId> LinkToPrimary::voter_id() const {
  const auto greeting = node_.commits().greeting();
  return greeting ? std::optional(greeting->copy) : std::nullopt;
}

// --- The connection.

void LinkToPrimary::opened() {
  ++connect_number_;
  source_incarnation_ = source_->incarnation;
  greeted_as_ = voter_id();
  run([this](Instant now, LinkActions& actions) {
    machine_.connected(now, node_.stream().resume_position(), actions, node_.role().wants_takeover(),
                       node_.commits().greeting());
  });
}

void LinkToPrimary::ended() {
  finish_read();
  run([this](Instant now, LinkActions& actions) { machine_.connection_lost(now, "closed", actions); });
}

void LinkToPrimary::received(std::string_view bytes) {
  input_ += bytes;
  reads_slowly_ ? acknowledge_ahead() : process();
}

void LinkToPrimary::read_slowly(Nanos duration) {
  if (!streaming() || std::exchange(reads_slowly_, true)) return;
  node_.world().note("{} runs a read for {} ms", node_.name(), count_ms(duration));
  node_.in_turn_after(duration, [this] { finish_read(); });
}

void LinkToPrimary::finish_read() {
  if (std::exchange(reads_slowly_, false)) process();
}

Dataset LinkToPrimary::received_data() const {
  Dataset data = node_.entries();
  resp::RequestParser parser;
  std::string_view unread = input_;
  while (reads_slowly_ && !unread.empty() && parser.parse(unread, {}) == resp::RequestParser::Status::request) {
    const auto argv = parser.args();
    if (argv[0] == "SET") data.push_back({.epoch = epoch_of(data), .write = *parse_uint64(argv[1])});
    if (const auto epoch = epoch_marked_by(argv); epoch && epoch != epoch_of(data)) data.push_back({.epoch = *epoch});
    unread.remove_prefix(parser.consumed());
  }
  return data;
}

void LinkToPrimary::acknowledge_ahead() {
  machine_.stream_activity(node_.world().now());
  const auto& upstream = machine_.upstream();
  const int64_t received = node_.stream().offset() + static_cast<int64_t>(input_.size());
  if (!upstream || upstream->kind != node::Upstream::Kind::primary || !node_.commits().acknowledges_ahead(received))
    return;
  const std::string offset = std::to_string(received);
  const std::string_view argv[] = {"REPLCONF", "ACK", offset};
  std::string bytes;
  resp::Writer(bytes).command(argv);
  node_.send(connection_, std::move(bytes));
}

void LinkToPrimary::process() {
  if (node_.world().failed()) return;  // The stream may continue inside a command, and a crash would hide the seed.
  const Connection connection = connection_;
  const std::string input = std::exchange(input_, {});
  std::string_view unread = input;
  while (uses(connection) && !unread.empty() && !machine_.loading() && !streaming()) {
    run([&](Instant now, LinkActions& actions) { unread.remove_prefix(machine_.received(now, unread, actions)); });
  }
  if (!uses(connection)) return;
  if (!streaming()) {
    input_ = unread;
    return;
  }
  machine_.stream_activity(node_.world().now());
  while (!unread.empty()) {
    const auto status = parser_.parse(unread, {});
    if (status == resp::RequestParser::Status::error) node_.world().fail("{} cannot parse the stream", node_.name());
    if (status != resp::RequestParser::Status::request) {
      parser_ = {};
      break;
    }
    execute(unread.substr(0, parser_.consumed()), parser_.args());
    unread.remove_prefix(parser_.consumed());
  }
  input_ = unread;
  acknowledge_batch();
}

// The stream consists of "SET <number> <padding>", which may be alone in a transaction, the sentinels' hellos, SELECT, PING
// and "REPLCONF GETACK <argument>".
void LinkToPrimary::execute(std::string_view raw, std::span<const std::string_view> argv) {
  if (argv[0] == "REPLCONF") {
    node_.commits().getack_received(argv[2]);
    perform(action::Acknowledge{});
  }
  const auto forward = [&, content = classifier_.next(argv)](std::string_view bytes) {
    node_.stream().forward(bytes, content);
  };
  node_.fault().has(ReplicationBug::forwards_half_a_transaction) ? forward(raw)
                                                                 : forwarder_.take(raw, {}, argv, forward);
  if (argv[0] == "SELECT") node_.stream_db() = static_cast<int>(*parse_int64(argv[1]));
  if (argv[0] == "SET") queued_write_ = parse_uint64(argv[1]);
  if (queued_write_ && !forwarder_.in_transaction())
    node_.add_write(*std::exchange(queued_write_, {}), node_.stream_db());
  if (argv[0] == "PUBLISH") node_.tell_sentinels(std::string(argv[2]));
  if (const auto epoch = epoch_marked_by(argv)) node_.add_marker(*epoch, node_.stream().offset());
}

void LinkToPrimary::check_source() const {
  if (!source_->is_alive(source_incarnation_) || source_->group == node_.group) return;
  node_.world().fail("{} replicates from {}, a node of another group", node_.name(), source_->name());
}

void LinkToPrimary::acknowledge_batch() {
  const auto& upstream = machine_.upstream();
  const bool counts = upstream && upstream->kind == node::Upstream::Kind::primary;
  if (counts && streaming() && node_.countable() != acknowledged_) perform(action::Acknowledge{});
}

void LinkToPrimary::end_turn() {
  acknowledge_batch();
  if (!asked_commit_ && streaming() && node_.commits().wanted()) perform(action::Acknowledge{});
}

// --- Actions.

void LinkToPrimary::perform(const action::Connect& action) {
  constexpr Millis kConnectTimeout{3500};
  source_ = node_.world().node_at(action.to);
  if (source_ != nullptr && source_ != &node_) connection_ = node_.world().sockets().connect(node_.host, source_->host);
  node_.in_turn_after(kConnectTimeout, [this, number = ++connect_number_] {
    if (number == connect_number_) ended();
  });
}

void LinkToPrimary::perform(const action::Close&) {
  ++connect_number_;
  node_.world().sockets().close(std::exchange(connection_, 0), node_.host);
  input_.clear();
  queued_write_.reset();
  if (!node_.fault().has(ReplicationBug::keeps_half_a_transaction)) forwarder_.reset();
  reads_slowly_ = false;
  node_.commits().link_closed();
  asked_commit_ = false;
}

void LinkToPrimary::perform(const action::Send& action) { node_.send(connection_, action.bytes); }

void LinkToPrimary::perform(const action::Acknowledge&) {
  acknowledged_ = node_.countable();
  if (node_.fault().has(ReplicationBug::acknowledges_received_bytes)) {
    acknowledged_ += static_cast<int64_t>(forwarder_.held() + input_.size());
  }
  if (acknowledged_ > node_.stream().offset())
    node_.world().fail("{} acknowledges more than it has applied", node_.name());
  const auto wanted = node_.commits().wanted();
  asked_commit_ = wanted.has_value();
  const std::string offset = std::to_string(acknowledged_), want = wanted ? std::to_string(*wanted) : std::string();
  const std::string_view argv[] = {"REPLCONF", "ACK", offset, "WANT", want};
  std::string bytes;
  resp::Writer(bytes).command(std::span<const std::string_view>(argv, wanted ? 5 : 3));
  node_.send(connection_, std::move(bytes));
}

void LinkToPrimary::perform(const action::ChangeVoterId&) { node_.commits().voter_id_taken(); }

void LinkToPrimary::perform(const action::Takeover& action) {
  if (action.what == action::Takeover::What::followed && machine_.upstream()) {
    node_.commits().primary_answered(*machine_.upstream());
  }
  node_.role().takeover_progressed(action);
}

void LinkToPrimary::perform(const action::Resume& action) {
  check_source();
  node_.commits().stream_resumed(machine_.upstream());
  const bool has_new_id = node_.stream().continued_as(action.new_id);
  node_.role().source_judge().linked();
  if (!has_new_id) return;
  node_.forked_at() = node_.stream().offset();
  node_.disconnect_replicas("the replication ID changed");
  node_.role().identity_changed();
}

void LinkToPrimary::perform(const Notice& notice) { node_.report(notice); }

// --- A full sync.

void LinkToPrimary::perform(const action::BeginSpool&) {
  payload_.clear();
  node_.fault().full_sync_begins(node_);
}

void LinkToPrimary::perform(const action::Spool& action) { payload_.append(action.held).append(action.data); }

// The delay stands for the check of the RDB file, during which a change of role can abandon the load.
void LinkToPrimary::perform(const action::Load& action) {
  load_ = Load::checking;
  node_.in_turn_after(node_.world().between(0, 10), [this, number = ++load_number_, position = action.position] {
    if (number == load_number_) begin_load(parse_payload(position));
  });
}

bool LinkToPrimary::abandon_load() {
  if (load_ == Load::replacing) return false;
  load_ = Load::none;
  ++load_number_;
  return true;
}

LinkToPrimary::Payload LinkToPrimary::parse_payload(const HistoryPosition& position) const {
  const size_t line_end = payload_.find('\n');
  const auto header = split(std::string_view(payload_).substr(0, line_end), ' ');
  Dataset data((payload_.size() - line_end - 1) / sizeof(Entry));
  if (!data.empty()) std::memcpy(data.data(), payload_.data() + line_end + 1, data.size() * sizeof(Entry));
  return {.position = position,
          .former = {RunId::parse(header[1]).value_or(RunId()), *parse_int64(header[2])},
          .stream_db = static_cast<int>(*parse_int64(header[0])),
          .data = std::move(data)};
}

void LinkToPrimary::begin_load(const Payload& payload) {
  if (node::SourceJudge& judge = node_.role().source_judge(); judge.needs_keys() && count_writes(payload.data) == 0) {
    judge.refused_empty(payload.position);
    fail_load("it has no keys");
    return retry_load_soon();
  }
  check_source();
  check_replacement(payload);
  if (node_.strain.longest_load == Millis(0)) return finish_load(payload);
  load_ = Load::replacing;
  node_.in_turn_after(node_.world().between(1, node_.strain.longest_load.count()), [this, payload] {
    if (!node_.world().chance(node_.strain.load_failures)) return finish_load(payload);
    if (node_.world().chance(0.5)) {
      node_.replace_data({});
      node_.disconnect_replicas("a failed load has emptied the dataset");
      node_.stream().forget_history();
      node_.commits().data_lost();
    }
    fail_load("the disk has failed");
  });
}

void LinkToPrimary::fail_load(std::string_view reason) {
  load_ = Load::none;
  run([&](Instant now, LinkActions& actions) { machine_.load_failed(now, reason, actions); });
}

// A real node saves its dataset as kept data unless the header of the snapshot shows that nothing is lost.
void LinkToPrimary::check_replacement(const Payload& payload) const {
  const auto& [id, offset] = payload.position;
  const auto history = History::of_redis(id, payload.former.id, std::min(payload.former.offset, offset) + 1, offset);
  const uint64_t own = digest_of(node_.entries());
  if (own == 0 || std::ranges::contains(payload.data, own, &Entry::digest)) return;
  ++node_.world().syncs.kept;
  if (history.descends_from(node_.stream().data_history()) || node_.fault().has(ReplicationBug::keeps_no_data)) {
    node_.world().fail("a full sync destroys writes of {} that it does not save as kept data", node_.name());
  }
}

void LinkToPrimary::finish_load(const Payload& payload) {
  if (node_.world().failed())
    return;  // The role may have changed during the load, and an assertion would hide the seed.
  load_ = Load::none;
  node_.world().note("{} replaces its {} writes with {} from {}", node_.name(), count_writes(node_.entries()),
                     count_writes(payload.data), source_->name());
  node_.replace_data(payload.data, {payload.position.id, payload.position.offset, payload.stream_db});
  node_.disconnect_replicas("a full resync replaced the dataset");
  node_.stream().forget_history();
  node_.stream().adopt(payload.position);
  node_.stream_db() = payload.stream_db;
  node_.commits().full_sync_loaded(machine_.upstream());
  node_.role().source_judge().linked();
  node_.role().identity_changed();
  run([this](Instant now, LinkActions& actions) { machine_.loaded(now, actions); });
  if (greeted_as_ != voter_id()) kill();
  if (connection_ != 0) process();
}

}  // namespace holdfast::simulation
