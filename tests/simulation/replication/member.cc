#include "tests/simulation/replication/member.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/resp/writer.h"
#include "tests/simulation/replication/world.h"

namespace holdfast::replication_simulation {

using namespace node;

namespace {

constexpr std::string_view kEnd = "end\n";

}  // namespace

Member::Member(World& world, size_t index, const ReplicationConfig& config, Disk& disk)
    : world_(world),
      index_(index),
      config_(config),
      disk_(disk),
      stream_(RunId::random(world.random()), config.backlog_size_bytes),
      member_file_(*this, config_),
      role_({world.clock(), world.random(), files_, config_, stream_, *this, *this, member_file_}),
      machine_(config_, &role_.source_judge()) {
  alone_since_ = last_ping_ = data_since_ = world_.events().now();
  stream_.set_wake([this] { stream_grew(); });
  after(Seconds(1), [this] { cron(); });
}

Member::~Member() = default;

void Member::check_against_history(std::string_view when) {
  const auto wanted = world_.history().digest_at(stream_.id(), stream_.offset());
  if (wanted == data_.digest()) return;
  world_.fail("member {} after {}: {} at {}:{}", index_, when,
              wanted ? "its data is not what that history holds" : "no history has a state",
              stream_.id().view().substr(0, 6), stream_.offset());
}

// --- The link to the primary.

void Member::arm_link_timer() {
  const Instant deadline = machine_.deadline();
  if (deadline >= link_timer_) return;
  link_timer_ = deadline;
  after(std::max(deadline - world_.events().now(), Nanos(0)), [this, deadline] {
    if (link_timer_ == deadline) link_timer_ = Instant::max();
    if (machine_.deadline() <= world_.events().now()) {
      run([&](LinkActions& actions) { machine_.tick(world_.events().now(), actions); });
    } else {
      arm_link_timer();
    }
  });
}

void Member::perform(LinkActions& actions) {
  for (size_t i = 0; i < actions.size(); ++i) {
    std::visit([this](auto& action) { perform(action); }, actions[i]);
  }
}

void Member::perform(link_action::Connect& action) { primary_wire_ = world_.wires().connect(index_, action.to.port); }

void Member::perform(link_action::Close&) {
  if (primary_wire_ != 0) world_.wires().close(std::exchange(primary_wire_, 0), index_);
  input_.clear();
  if (!loading_) spool_.clear();
  if (!world_.faults().keep_open_transaction) forwarder_.reset();
}

void Member::perform(link_action::Send& action) { world_.wires().send(primary_wire_, index_, action.bytes); }

void Member::perform(link_action::Acknowledge&) {
  int64_t offset = stream_.offset();
  if (world_.faults().acknowledge_received) offset += static_cast<int64_t>(forwarder_.held() + input_.size());
  const std::string number = std::to_string(offset);
  const std::string_view argv[] = {"REPLCONF", "ACK", number};
  std::string bytes;
  resp::Writer(bytes).command(argv);
  world_.wires().send(primary_wire_, index_, bytes);
}

void Member::perform(link_action::BeginSpool&) { spool_.clear(); }

void Member::perform(link_action::Spool& action) {
  spool_ += action.held;
  spool_ += action.data;
}

// A data set may go only if its successor includes it, or once it is kept.
void Member::check_replacement(const HistoryPosition& position) {
  if (data_.digest() == DataSet().digest()) return;
  ++world_.outcome().replaced;
  const auto words = split(std::string_view(spool_).substr(0, spool_.find('\n')), ' ');
  HistoryPosition former;
  if (words.size() == 3) former = {*RunId::parse(words[1]), parse_int64(words[2]).value_or(0)};
  const auto payload = holdfast::History::of_redis(position.id, former.id, former.offset + 1, position.offset);
  const holdfast::History own = stream_.data_history();
  const HistoryPosition name = own.last_write();
  if (!payload.descends_from(own) && !world_.faults().replace_unkept) {
    if (world_.history().is_prefix(position.id, name.id, name.offset)) ++world_.outcome().kept_in_vain;
    world_.note(index_, "keeps its data of {}:{}", name.id.view().substr(0, 6), name.offset);
    ++world_.outcome().kept;
    return;
  }
  if (world_.history().digest_at(name.id, name.offset) != data_.digest()) {
    return world_.fail("member {} before a full resync: its data is not what that history holds at {}:{}", index_,
                       name.id.view().substr(0, 6), name.offset);
  }
  if (world_.history().is_prefix(position.id, name.id, name.offset)) return;
  world_.fail("member {}: its data of {}:{} is replaced, not kept, and lacking in {}:{}", index_,
              name.id.view().substr(0, 6), name.offset, position.id.view().substr(0, 6), position.offset);
}

void Member::perform(link_action::Load& action) {
  loading_ = true;
  replaces_data_ = false;
  after(Millis(world_.random().below(20)), [this, position = action.position, number = ++load_number_] {
    if (number == load_number_) begin_load(position);
  });
}

void Member::begin_load(const HistoryPosition& position) {
  check_replacement(position);
  replaces_data_ = true;
  const bool fails = world_.faulty_time() && world_.random().chance(0.05);
  const bool lost = fails && world_.random().chance(0.5);
  if (!fails || lost) data_ = {};  // from here on the data set is between two histories
  after(Millis(1 + world_.random().below(static_cast<uint64_t>(count_ms(longest_load_)))),
        [this, position, fails, lost] { finish_load(position, !fails, lost); });
}

void Member::finish_load(const HistoryPosition& position, bool succeeds, bool lost) {
  if (world_.failed()) return;  // the role may have changed during the load, and an assertion would hide the seed
  loading_ = false;
  const std::string payload = std::exchange(spool_, {});
  if (succeeds || lost) {
    drop_replicas();
    stream_.forget_history();
  }
  if (succeeds) {
    const size_t line = payload.find('\n');
    if (line == std::string::npos || !payload.ends_with(kEnd)) {
      world_.fail("member {}: the payload of {} bytes is not whole", index_, payload.size());
      return;
    }
    data_ = DataSet::parse(std::string_view(payload).substr(line + 1));
    stream_.adopt(position);
    role_.source_judge().linked();
    data_since_ = world_.events().now();
    former_until_ = -1;
    parser_ = {};
    primary_session_ = StreamSession(
        static_cast<int>(parse_int64(std::string_view(payload).substr(0, payload.find(' '))).value_or(0)));
    role_.identity_changed();
    check_against_history("a full resync");
    run([&](LinkActions& actions) { machine_.loaded(world_.events().now(), actions); });
    process_primary();
  } else {
    run([&](LinkActions& actions) { machine_.load_failed(world_.events().now(), "the disk failed", actions); });
  }
  if (after_load_) replicaof(*after_load_);
}

void Member::perform(link_action::Resume& action) {
  const RunId former = stream_.id();
  const bool new_id = stream_.continued_as(action.new_id);
  role_.source_judge().linked();
  if (new_id) {
    former_until_ = stream_.offset();
    world_.note(index_, "continues {} as {} from {}", former.view().substr(0, 6), stream_.id().view().substr(0, 6),
                stream_.offset());
    disconnect_replicas("the replication ID changed");
    role_.identity_changed();
  }
  primary_session_ = StreamSession(primary_session_.db());
  check_against_history("a partial resync");
}

void Member::wire_connected(WireId wire) {
  if (wire != primary_wire_) return;
  run([&](LinkActions& actions) {
    machine_.connected(world_.events().now(), stream_.resume_position(), actions, role_.wants_takeover());
  });
}

void Member::process_primary() {
  while (primary_wire_ != 0 && !machine_.loading() && !input_.empty()) {
    if (machine_.state() == LinkState::connected) {
      if (!execute_stream()) return;
      continue;
    }
    const std::string bytes = input_;  // the actions look into it
    const WireId wire = primary_wire_;
    size_t consumed = 0;
    run([&](LinkActions& actions) { consumed = machine_.received(world_.events().now(), bytes, actions); });
    if (wire != primary_wire_) return;
    input_.erase(0, consumed);
    if (machine_.state() == LinkState::connected) parser_ = {};
    if (consumed == 0) return;
  }
}

// False: nothing more can be done with what is there.
bool Member::execute_stream() {
  const Instant now = world_.events().now();
  machine_.stream_activity(now);
  size_t at = 0;
  bool more = true;
  while (more && at < input_.size() && now >= paused_until_ && !writes_paused_) {
    const std::string_view rest = std::string_view(input_).substr(at);
    const auto status = parser_.parse(rest, {});
    if (status == resp::RequestParser::Status::error) {
      world_.fail("member {}: the stream cannot be parsed: {}", index_, parser_.error());
    }
    more = status == resp::RequestParser::Status::request;
    if (!more) break;
    execute(rest.substr(0, parser_.consumed()), parser_.args());
    at += parser_.consumed();
  }
  input_.erase(0, at);
  pump_all();
  return false;
}

void Member::execute(std::string_view raw, std::span<const std::string_view> argv) {
  if (argv.size() >= 2 && iequals(argv[0], "replconf") && iequals(argv[1], "getack")) {
    LinkActions actions{link_action::Acknowledge{}};
    perform(actions);
  } else if (!argv.empty()) {
    primary_session_.execute(data_, argv);
  }
  const StreamContent content = classifier_.next(argv);
  if (world_.faults().forward_inside_transaction) return stream_.forward(raw, content);
  forwarder_.take(raw, {}, argv, [&](std::string_view piece) { stream_.forward(piece, content); });
  if (!forwarder_.in_transaction()) check_against_history("a command of the stream");
}

void Member::pause_stream(Nanos duration) {
  paused_until_ = world_.events().now() + duration;
  after(duration, [this] { process_primary(); });
}

}  // namespace holdfast::replication_simulation
