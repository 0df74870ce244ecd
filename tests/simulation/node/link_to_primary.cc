#include "tests/simulation/node/link_to_primary.h"

#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/resp/writer.h"
#include "tests/simulation/node/node_world.h"

namespace holdfast::simulation {

namespace action = node::link_action;
using node::LinkActions;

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

void LinkToPrimary::follow(const Endpoint& primary) {
  run([&](Instant now, LinkActions& actions) { machine_.start(primary, now, actions); });
}

void LinkToPrimary::stop() {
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

// The primary sends only whole replies and commands.
void LinkToPrimary::process() {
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
    if (parser_.parse(unread, {}) != resp::RequestParser::Status::request) {
      return node_.world().fail("{} cannot parse its primary's stream", node_.name());
    }
    execute(unread.substr(0, parser_.consumed()), parser_.args());
    unread.remove_prefix(parser_.consumed());
  }
  acknowledge_batch();
}

// The stream consists of "SET <number>", the sentinels' hellos, SELECT, PING and "REPLCONF GETACK <argument>". The
// argument of a marker is "<epoch>:<committed offset>".
void LinkToPrimary::execute(std::string_view raw, std::span<const std::string_view> argv) {
  const bool is_getack = argv[0] == "REPLCONF";
  if (is_getack) {
    node_.commits().getack_received(argv[2]);
    perform(action::Acknowledge{});
  }
  node_.stream().forward(raw, classifier_.next(argv));
  if (argv[0] == "SET") node_.add_write(*parse_uint64(argv[1]));
  if (argv[0] == "PUBLISH") node_.tell_sentinels(std::string(argv[2]));
  const auto epoch = is_getack ? parse_uint64(argv[2].substr(0, argv[2].find(':'))) : std::nullopt;
  if (epoch) node_.add_marker(*epoch, node_.stream().offset());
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
  reads_slowly_ = false;
  node_.commits().link_closed();
  asked_commit_ = false;
}

void LinkToPrimary::perform(const action::Send& action) { node_.send(connection_, action.bytes); }

void LinkToPrimary::perform(const action::Acknowledge&) {
  acknowledged_ = node_.countable();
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
  node_.disconnect_replicas("the replication ID changed");
  node_.role().identity_changed();
}

void LinkToPrimary::perform(const Notice& notice) { node_.report(notice); }

// --- A full sync. Its payload is the bytes of the primary's entries.

void LinkToPrimary::perform(const action::BeginSpool&) {
  payload_.clear();
  node_.fault().full_sync_begins(node_);
}

void LinkToPrimary::perform(const action::Spool& action) { payload_.append(action.held).append(action.data); }

// The delay stands for the check of the RDB file, during which a sentinel's order can abandon the load.
void LinkToPrimary::perform(const action::Load& action) {
  node_.in_turn_after(node_.world().between(0, 10), [this, number = ++load_number_, position = action.position] {
    if (number == load_number_ && machine_.loading()) load(position);
  });
}

void LinkToPrimary::load(const HistoryPosition& position) {
  Dataset data(payload_.size() / sizeof(Entry));
  if (!data.empty()) std::memcpy(data.data(), payload_.data(), data.size() * sizeof(Entry));
  if (node::SourceJudge& judge = node_.role().source_judge(); judge.needs_keys() && count_writes(data) == 0) {
    judge.refused_empty(position);
    run([this](Instant now, LinkActions& actions) { machine_.load_failed(now, "it has no keys", actions); });
    return retry_load_soon();
  }
  node_.world().note("{} replaces its {} writes with {} from {}", node_.name(), count_writes(node_.entries()),
                     count_writes(data), source_->name());
  check_source();
  node_.replace_data(std::move(data), {position.id, position.offset});
  node_.disconnect_replicas("a full resync replaced the dataset");
  node_.stream().forget_history();
  node_.stream().adopt(position);
  node_.commits().full_sync_loaded(machine_.upstream());
  node_.role().source_judge().linked();
  node_.role().identity_changed();
  run([this](Instant now, LinkActions& actions) { machine_.loaded(now, actions); });
  if (greeted_as_ != voter_id()) kill();
  if (connection_ != 0) process();
}

}  // namespace holdfast::simulation
