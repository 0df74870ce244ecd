// A node as the proxy meets it. It calls the shipped code in the same order as server::Link and ProxyLinks.
#include <algorithm>

#include "common/base/text.h"
#include "common/resp/request_parser.h"
#include "tests/simulation/proxy/world.h"

namespace holdfast::simulation::proxy {

namespace {

using link::KeptFrames;
using link::NodeEnd;

constexpr std::string_view kPassword = "secret";

}  // namespace

ModelNode::ModelNode(World& world) : world_(world) {
  if (world.wide_windows) budget_->table_room = KeptFrames::kWideWindow;
  if (world.settings.rough && world.random().below(4) == 0) budget_->limit = 30'000;
  messages_.reset(0);
  receipts_.save(snapshot_);
}

// --- Data and roles.

int ModelNode::length(int db) const {
  int length = 0;
  for (const Entry& entry : stream) {
    for (const Entry::Write& write : entry.writes) length += write.db == db ? write.change : 0;
  }
  return length;
}

std::vector<size_t> ModelNode::writes_of(int client, const Entry& envelope) const {
  std::vector<size_t> requests;
  for (size_t i = 0; i <= stream.size(); ++i) {
    for (const Entry::Write& write : (i < stream.size() ? stream[i] : envelope).writes) {
      if (write.client == client) requests.push_back(write.request);
    }
  }
  return requests;
}

// Every write to database 0 changes it, and none to database 1.
std::string ModelNode::large_value(const Entry& envelope) const {
  auto version = std::ranges::count(envelope.writes, 0, &Entry::Write::db);
  for (const Entry& entry : stream) version += std::ranges::count(entry.writes, 0, &Entry::Write::db);
  return std::string(20'000, '.') + std::to_string(version);
}

void ModelNode::append(const Entry& entry) {
  for (const Entry::Write& write : entry.writes) {
    if (write.client >= 0 && std::ranges::count(writes_of(write.client, {}), write.request) > 0) {
      world_.fail("a write was applied twice");
    }
  }
  for (const uint64_t message : entry.messages)
    messages_.add(offset(), node::RecentMessages::Kind::message, "", std::to_string(message), world_.now());
  stream.push_back(entry);
  link::for_each_delivery(entry.deliveries, [this](const link::Delivery& delivery) { receipts_.release(delivery); });
  if (entry.handover) deferred_.apply(*entry.handover, receipts_, world_.now());
  if (entry.quiet) quiet_.load(*entry.quiet);
  if (entry.receipt.empty()) return;
  if (entry.receipt.contains(kPassword)) world_.fail("a password is in a receipt");
  if (const auto abridged = link::parse_abridged(entry.abridged)) {
    std::string value = large_value({});
    if (world_.settings.rough && world_.random().below(4) == 0) value[0] = '!';  // this node's data has diverged
    assembler_.restore(*abridged, [&](std::string_view) { return std::string_view(value); });
  }
  std::string frames;
  const auto receipt = assembler_.assemble(entry.receipt, frames);
  if (!receipt) return world_.fail("a receipt is malformed");
  receipts_.apply(*receipt, world_.now());
  const size_t window = world_.wide_windows ? KeptFrames::kWideWindow : KeptFrames::kNarrowWindow;
  if (receipts_.find(receipt->link)->frames.size() > 2 * window) {
    world_.fail("the table grows without bound");
  }
}

void ModelNode::close_links() {
  for (Connection& connection : world_.connections) connection.node_open &= connection.node != this;
}

void ModelNode::become_primary() {
  primary = true;
  id = RunId::random(world_.random());
  history.add({.id = id, .from = offset()});
  fork = stream.size();
  append({.id = world_.fresh()});  // the epoch's marker
}

// The AOF has neither messages nor their receipts.
void ModelNode::restart(size_t length) {
  const std::vector<Entry> log(stream.begin() + static_cast<ptrdiff_t>(snapshot_length_),
                               stream.begin() + static_cast<ptrdiff_t>(std::max(length, snapshot_length_)));
  stream.resize(snapshot_length_);
  if (!receipts_.load(snapshot_, world_.now())) world_.fail("a saved table is malformed");
  load_other_records();
  for (Entry entry : log) {
    if (!entry.logged) entry.receipt.clear();
    entry.deliveries.clear();
    append(entry);
  }
  messages_.reset(quiet_.since({id, offset()}, {}));
  stuck = false;
  close_links();
}

void ModelNode::follow(const ModelNode& source, bool full, bool bare) {
  if (std::exchange(primary, false) && !world_.makes(Mistake::links_outlive_role)) close_links();
  const bool is_prefix = stream.size() <= source.stream.size() &&
                         (stream.empty() || stream.back().id == source.stream[stream.size() - 1].id);
  id = source.id;
  history = source.history;
  stuck = false;
  if (is_prefix && !full) return;
  stream = source.stream;
  snapshot_.clear();
  if (!bare) source.receipts_.save(snapshot_);
  snapshot_handovers_.clear();
  if (!bare) source.deferred_.save(snapshot_handovers_);
  snapshot_quiet_ = bare ? "" : source.quiet_.text();
  load_other_records();
  receipts_.load(snapshot_, world_.now());
  receipts_.limit_to(bare && world_.makes(Mistake::bare_snapshot) ? 0 : offset(), world_.now());
  messages_.reset(quiet_.since({id, offset()}, {}));
  snapshot_length_ = stream.size();
  snapshot_.clear();
  receipts_.save(snapshot_);
}

void ModelNode::evict() {
  if (receipts_.size() == 0) return;
  receipts_.limit_memory(receipts_.memory_bytes() - 1);
  receipts_.limit_memory(UINT64_MAX);
}

void ModelNode::load_other_records() {
  deferred_ = {};
  deferred_.apply(snapshot_handovers_, receipts_, world_.now());
  quiet_.load(snapshot_quiet_);
}

bool ModelNode::defers() const { return world_.settings.deferred && !deferred_.handed_over(id); }

void ModelNode::hand_over() {
  if (!defers() || world_.makes(Mistake::no_handover)) return;
  std::string record;
  deferred_.hand_over(id, receipts_, record);
  append({.id = world_.fresh(), .handover = record});
}

void ModelNode::withdraw_handover() {
  if (!deferred_.handed_over(id)) return;
  if (world_.makes(Mistake::no_withdrawal)) return deferred_.apply({}, receipts_, world_.now());
  append({.id = world_.fresh(), .handover = ""});
}

void ModelNode::begin_quiet_period() {
  if (quiet_.lasts_in(id)) return;
  quiet_.begin({id, messages_.quiet_since()});
  append({.id = world_.fresh(), .quiet = quiet_.text()});
}

void ModelNode::take_deliveries(std::string_view deliveries) {
  Entry entry{.id = world_.fresh()};
  link::for_each_delivery(deliveries, [&](link::Delivery delivery) {
    for (Connection& connection : world_.connections) {
      if (connection.node != this || !connection.node_open || !connection.end || connection.end->id() != delivery.link)
        continue;
      connection.end->take_delivery(delivery.frames);
      connection.node_open = delivery.frames != link::Delivery::kAbandoned;
    }
    if (world_.makes(Mistake::released_early)) delivery.frames = UINT64_MAX;
    if (receipts_.release(delivery)) link::put_delivery(entry.deliveries, delivery);
    const auto* kept = receipts_.find(delivery.link);
    if (kept != nullptr && kept->last <= delivery.frames) world_.fail("a delivered receipt was kept");
  });
  if (!entry.deliveries.empty()) append(entry);
}

// --- Opening.

std::expected<node::Resumption, link::Refusal> ModelNode::judge(link::Claim claim) {
  for (Connection& old : world_.connections) {
    const bool succeeded = old.node == this && old.end && old.end->id() == claim.link;
    if (succeeded && !world_.makes(Mistake::old_link_lives)) old.node_open = false;
  }
  const auto real = deferred_.resolve(claim, id, [this](const RunId& former) { return history.has(former); });
  if (!real) return std::unexpected(real.error());
  claim = *real;
  if (claim.in_flight && world_.makes(Mistake::always_refuse)) return std::unexpected(link::Refusal::receipt_gone);
  if (world_.makes(Mistake::no_horizon)) claim.in_flight = false;
  if (world_.makes(Mistake::loss_hidden)) claim.written = 0;
  if (world_.makes(Mistake::any_history) && !history.has(claim.history)) claim.history = id;
  const HistoryPosition former = node::shared_with({history.branches, offset(), offset()}, claim.history);
  const auto verdict = node::judge_resume(claim, {id, offset()}, former, receipts_);
  const bool unrecorded =
      !verdict && verdict.error() == link::Refusal::receipt_gone && receipts_.find(claim.link) != nullptr;
  if (unrecorded && world_.makes(Mistake::large_is_absent)) return node::Resumption{{}, offset()};
  return verdict;
}

void ModelNode::open(Connection& connection) {
  resp::RequestParser parser;
  if (parser.parse(connection.input, {}) != resp::RequestParser::Status::request) return;
  const auto claim = parser.args()[1] == "RESUME" ? link::parse_claim(parser.args().back()) : std::nullopt;
  connection.input.clear();
  if (!primary) return void(connection.down += "-TRYAGAIN\r\n");
  const auto resumption = claim ? judge(*claim) : node::Resumption{};
  if (!resumption) return void(connection.down += fmt::format("-{}\r\n", link::error_of(resumption.error())));
  const bool reads_again = world_.makes(Mistake::writes_only) || world_.makes(Mistake::read_at_resume);
  for (std::string_view frames = resumption->frames; !frames.empty() && reads_again;) {
    for (const std::string_view line : split(link::take_frame(frames).value()->payload, '\n')) {
      if (!line.starts_with('R')) continue;
      Reply& reply = world_.replies[*parse_uint64(line.substr(1, line.find(' ') - 1))];
      if (world_.makes(Mistake::read_at_resume)) {
        if (!reply.value.empty()) reply.direct_writes = writes_of(-1, {}).size();
      } else if (!reply.wrote) {
        reply.own_writes = writes_of(connection.client, {});
      }
    }
  }
  std::string answer = fmt::format("+{}\r\n{}", link::kLinked, resumption->frames);
  connection.history = id;
  if (claim) connection.resumed_from = resumption->offset;
  connection.end.emplace(world_.fresh(), claim.has_value(), budget_);
  const bool aliased = world_.settings.deferred && !world_.makes(Mistake::no_alias);
  connection.end->welcome(answer, aliased ? node::DeferredReceipts::alias_of(id) : id,
                          connection.resumed_from.value_or(offset()), connection.end->id());
  const bool waits = claim && !world_.makes(Mistake::resume_skips_gate);
  connection.output.push_back({waits ? stream.size() : 0, std::move(answer), 0});
}

// --- Requests.

void ModelNode::receive(Connection& connection) {
  std::string piece = world_.take_piece(connection.up);
  if (!connection.end) {
    connection.input += piece;
    return open(connection);
  }
  const auto count = connection.end->unwrap(piece);
  if (!count) return world_.fail("the node rejects a chunk: {}", count.error().text);
  connection.input.append(piece, 0, *count);
}

void ModelNode::finish_replay(Connection& connection) {
  if (!connection.resumed_from || connection.end->replaying()) return;
  const int64_t from = *std::exchange(connection.resumed_from, std::nullopt);
  connection.payload.clear();
  if (!connection.subscribed || world_.makes(Mistake::messages_skipped)) return;
  if (!messages_.reach_back_to(from)) {
    world_.without_messages.insert(connection.client);
    connection.end->close_frame(connection.payload, 0, offset(), link::Frame::kEnd);
    connection.down += connection.payload;
    connection.node_open = false;
    return;
  }
  for (const auto& message : messages_.since(from)) {
    connection.payload += fmt::format("M{} \n", message.text);
    ++world_.outcome.repeated_messages;
  }
  connection.needs = stream.size();
}

void ModelNode::execute_batch(Connection& connection) {
  if (connection.closing) return;
  Entry envelope;
  bool needs_input = false, waits = false;
  for (uint64_t left = 1 + world_.random().below(6); left > 0 && !needs_input && !waits; --left) {
    finish_replay(connection);
    if (!connection.node_open) return;
    const size_t end = connection.input.find('\n');
    needs_input = end == std::string::npos;
    waits = !needs_input && !execute(connection, std::string_view(connection.input).substr(0, end + 1), envelope);
    if (!needs_input && !waits) connection.input.erase(0, end + 1);
  }
  seal(connection, envelope);
  finish_replay(connection);
  if (!connection.node_open || stuck) return;
  needs_input |= !connection.input.contains('\n');
  if (needs_input || waits) connection.end->stopped(needs_input);
  connection.closing = (needs_input || waits) && connection.end->input_ended() && !connection.end->waits_for_proxy();
  close_frame(connection, connection.closing);
}

bool ModelNode::take_rejection(Connection& connection, std::string_view line) {
  const auto rejection = link::parse_rejection(split(line.substr(0, line.find('\r')), ' '));
  if (!rejection || !connection.end->add_rejection(*rejection)) world_.fail("the node cannot take a rejection");
  connection.end->executed(line.size());
  return true;
}

// Returns false if the request has to wait.
bool ModelNode::execute(Connection& connection, std::string_view line, Entry& envelope) {
  NodeEnd& end = *connection.end;
  if (line.starts_with("PROXY ")) return take_rejection(connection, line);
  const char request = line[0];
  const bool rejected = end.must_reject(line.size(), is_quick(request));
  const size_t number = parse_uint64(line.substr(1, line.find(' ') - 1)).value_or(0);
  const bool queues = connection.queued >= 0 && request != kExec;
  const bool pushes = request == kPush || request == kLargePush, pops = request == kPop || request == kBlockingPop;
  const bool writes = !queues && !rejected && (pushes || pops || request == kExec || request == kPublish);
  if (!writes || request == kBlockingPop || pops) seal(connection, envelope);
  if (writes && !world_.makes(Mistake::no_window) && !end.may_write(connection.payload.size())) {
    ++world_.outcome.waits;
    return false;
  }
  if (writes && !end.kept().reads().empty() && world_.random().below(2) == 0) seal(connection, envelope, true);
  if (request == kBlockingPop && (length(connection.db) == 0 || end.is_silent())) return false;
  if ((request == kEndless || request == kFatal) && !rejected) {
    stuck = true;
    world_.took_down(connection, number, request == kEndless);
    return false;
  }

  const bool replaying = end.replaying();
  const auto note = [&](std::string_view key, const std::string& command) {
    if (!replaying) end.note({key, command});
  };
  Reply reply{.request = number, .own_writes = writes_of(connection.client, envelope), .queued = connection.queued};
  int change = 0;
  if (rejected) {
    reply.rejected = true;
    connection.queued = -1;
  } else if (queues) {
    ++connection.queued;
  } else if (request == kMulti) {
    connection.queued = 0;
  } else if (request == kExec) {
    change = std::max(std::exchange(connection.queued, -1), 0);
  } else if (request == kSelect) {
    connection.db = 1 - connection.db;
    note("b", connection.db == 0 ? "" : fmt::format("{}0 \n", char{kSelect}));
  } else if (request == kLogin) {
    connection.logged_in = true;
    note("a", fmt::format("{}0 {}\n", char{kLogin}, kPassword));
    if (!replaying && !world_.makes(Mistake::login_recorded)) end.keep_secret();
  } else if (request == kSubscribe) {
    connection.subscribed = true;
    note("c", fmt::format("{}0 \n", char{kSubscribe}));
  } else if (request == kPublish) {
    publish(envelope, world_.fresh());
  } else if (pushes || pops) {
    change = pushes ? 1 : -std::min(1, length(connection.db));
  }
  end.executed(line.size());
  end.answered(connection.queued >= 0 && !world_.makes(Mistake::multi_forgotten));
  if (replaying) return true;

  if (change != 0) envelope.writes.push_back({connection.client, number, connection.db, change});
  reply.wrote = change != 0;
  reply.db = connection.db;
  reply.logged_in = connection.logged_in;
  reply.length = connection.needs = stream.size();
  reply.last_entry = stream.back().id;
  reply.executed_at = world_.fresh();
  reply.direct_writes = writes_of(-1, {}).size();
  connection.payload += fmt::format("R{} ", world_.replies.size());
  if (request == kLargePush) connection.payload.append(KeptFrames::kMaxFrame, '.');
  if (request == kLargeRead) {
    reply.value = large_value(envelope);
    if (number % 4 != 0) end.add_read({connection.payload.size(), reply.value.size(), "read"});
  }
  connection.payload.append(reply.value).push_back('\n');
  world_.replies.push_back(std::move(reply));
  return true;
}

void ModelNode::publish(Entry& entry, uint64_t message) {
  entry.messages.push_back(message);
  if (quiet_.lasts_in(id) && !world_.makes(Mistake::always_quiet)) entry.quiet.emplace();
  for (Connection& connection : world_.connections) {
    if (connection.node != this || !connection.node_open || !connection.subscribed) continue;
    connection.payload += fmt::format("M{} \n", message);
    connection.needs = stream.size() + 1;
  }
}

// --- Frames.

std::string ModelNode::distorted(link::Receipt receipt, const Connection& connection) const {
  std::string frames;
  if (world_.makes(Mistake::trim_when_sent)) {
    receipt.acknowledged = std::max(receipt.acknowledged, connection.sent_frames);
    receipt.frames = link::frames_after(receipt.frames, receipt.acknowledged);
  } else if (world_.makes(Mistake::notes_left_out)) {
    for (std::string_view rest = receipt.frames; !rest.empty();) {
      link::Frame frame = *link::take_frame(rest).value();
      const size_t begin = frames.size();
      frame.notes = {};
      link::wrap_frame(frames.append(frame.payload), begin, frame);
    }
    receipt.frames = frames;
  }
  std::string text;
  if (!world_.makes(Mistake::no_receipts)) link::put_receipt(text, receipt);
  return text;
}

void ModelNode::seal(Connection& connection, Entry& envelope, bool for_reads) {
  if (envelope.writes.empty() && envelope.messages.empty() && !for_reads) return;
  NodeEnd& end = *connection.end;
  const bool wrote = !envelope.writes.empty(), logged = wrote || for_reads;
  link::Receipt closed = end.close_frame_with_receipt(connection.payload, 0, offset() + 1, wrote, logged);
  std::string abridged, value;
  const auto reproduce = [&](std::string_view) { return std::string_view(value = large_value(envelope)); };
  if (defers()) {
    receipts_.apply(closed, world_.now());
  } else if (!world_.makes(Mistake::receipt_apart) &&
             link::put_abridged(abridged, closed, logged, end.kept().unrecorded_reads(logged), reproduce)) {
    envelope.abridged = std::move(abridged);
    closed.frames = {};
    ++world_.outcome.abridged;
  }
  std::string receipt = defers() ? std::string() : distorted(closed, connection);
  end.receipt_written(logged);
  envelope.logged = logged;
  envelope.id = world_.fresh();
  if (!world_.makes(Mistake::receipt_apart)) envelope.receipt = std::exchange(receipt, {});
  append(std::exchange(envelope, {}));
  connection.needs = stream.size();
  if (!receipt.empty()) append({.id = world_.fresh(), .receipt = receipt});
  queue_frame(connection);
}

void ModelNode::heartbeat(Connection& connection) {
  for (uint64_t seconds = world_.random().below(6); seconds > 0; --seconds)
    connection.end->each_second(connection.input.starts_with(kBlockingPop));
  connection.end->free_memory();
  close_frame(connection, true);
}

void ModelNode::close_frame(Connection& connection, bool always) {
  if (connection.resumed_from) connection.payload.clear();
  if (connection.payload.empty() && !connection.end->has_news() && !always) return;
  connection.end->close_frame(connection.payload, 0, connection.resumed_from.value_or(offset()),
                              connection.closing ? link::Frame::kEnd : 0);
  queue_frame(connection);
}

void ModelNode::queue_frame(Connection& connection) {
  const uint64_t number = link::first_number(connection.payload, 0);
  connection.output.push_back({connection.needs, std::exchange(connection.payload, {}), number});
}

void ModelNode::send(Connection& connection) {
  const Connection::Output& next = connection.output.front();
  if (world_.settings.strict && next.needs > world_.commits[connection.history]) return;
  connection.down += next.bytes;
  connection.sent_frames = std::max(connection.sent_frames, next.number);
  connection.output.pop_front();
}

}  // namespace holdfast::simulation::proxy
