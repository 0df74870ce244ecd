#include "tests/simulation/site_groups/group_primary.h"

#include "common/base/text.h"
#include "tests/simulation/site_groups/proxy.h"

namespace holdfast::simulation::sites {

bool may_propagate(HoldfastNode& node) {
  return node.is_running(node.world().now()) && !pauses_stream(node.write_status());
}

GroupPrimary::GroupPrimary(Group& group, HoldfastNode& host, Dataset dataset, node::ReceiptTable receipts,
                           Takeover takeover)
    : Primary(group.world, group.site, std::move(dataset)), node(host), group_(group), receipts_(std::move(receipts)) {
  start(takeover);
}

GroupPrimary::~GroupPrimary() {
  close_all();
  for (const auto& link : links_) link->open_at_node = false;
}

void GroupPrimary::append(Transaction transaction) {
  if (node.role().is_replica()) return world.fail("{} writes on a replica", label);
  node.append(group_.add({std::move(transaction), std::exchange(receipt_, {})}));
  active_ = true;
}

int64_t GroupPrimary::request_durability() {
  flush();
  active_ = true;
  return node.role().site_durability().request();
}

int64_t GroupPrimary::gate_offset() {
  flush();
  return node.gate_offset();
}

void GroupPrimary::install(Dataset synced) {
  synced_ = active_ = true;
  if (can_write()) node.restore(group_.add({.synced = std::make_unique<Dataset>(std::move(synced))}));
}

void GroupPrimary::serve_proxy() {
  for (const auto& link : links_) {
    if (link->open_at_node && !link->up.empty()) receive(*link);
    if (link->open_at_node && link->end) execute(*link);
    for (auto& gate = link->gate; !gate.empty() && has_passed_gate(gate.front().offset); gate.pop_front()) {
      link->down += gate.front().bytes;
    }
  }
  std::erase_if(links_, [](const auto& link) { return !link->open_at_node; });
}

void GroupPrimary::receive(ProxyLink& link) {
  std::string piece = take_piece(link.up, random());
  const Result<size_t> count = link.end ? link.end->unwrap(piece) : piece.size();
  if (!count) return world.fail("{} rejects the proxy's input: {}", label, count.error().text);
  link.input.append(piece, 0, *count);
  if (!link.end) greet(link);
}

std::expected<node::Resumption, link::Refusal> GroupPrimary::judge(const link::Claim& claim) {
  for (const auto& old : links_) old->open_at_node &= !old->end || old->end->id() != claim.link;
  const node::ReplicationLog& stream = node.stream();
  const HistoryPosition former =
      claim.history == stream.id2() ? stream.former() : node::shared_with(stream.history(), claim.history);
  return node::judge_resume(claim, {stream.id(), stream.offset()}, former, receipts_,
                            node.role().has_sent_writes_of(claim.history));
}

void GroupPrimary::greet(ProxyLink& link) {
  resp::RequestParser parser;
  if (parser.parse(link.input, {}) != resp::RequestParser::Status::request) return;
  const auto claim = parser.args()[1] == "RESUME" ? link::parse_claim(parser.args().back()) : std::nullopt;
  link.input.clear();
  if (!node.stream().active()) {
    node.stream().activate(RunId::random(random()));
    node.role().identity_changed();
  }
  const auto resumption = claim ? judge(*claim) : node::Resumption{{}, node.stream().offset()};
  if (!resumption) {
    link.down += fmt::format("-{}\r\n", link::error_of(resumption.error()));
    return;
  }
  world.outcome.resumes += claim && claim->in_flight && claim->history != node.stream().id();
  std::string reply = fmt::format("+{}\r\n{}", link::kLinked, resumption->frames);
  link.end.emplace(random().next(), claim.has_value());
  link.end->welcome(reply, node.stream().id(), resumption->offset);
  link.gate.push_back({gate_offset(), std::move(reply)});
}

void GroupPrimary::execute(ProxyLink& link) {
  link::NodeEnd& end = *link.end;
  while (link.input.contains('\n') && accepts_writes() && machine->tracks_writes() && end.may_write(0)) {
    std::string line = link.input.substr(0, link.input.find('\n') + 1);
    link.input.erase(0, line.size());
    end.executed(line.size());
    // After two failovers, the proxy asks to reject slow requests, and an increment is not slow.
    if (line.starts_with("PROXY ")) continue;
    end.answered(false);
    begin_transaction();
    link.requests.at(*parse_uint64(line.substr(0, line.size() - 1))).executions.push_back(increment(*this));
    const link::Receipt receipt = end.close_frame_with_receipt(line, 0, node.stream().offset() + 1, true, true);
    link::put_receipt(receipt_, receipt);
    receipts_.apply(receipt, now());
    end.receipt_written(true);
    end_transaction();
    link.gate.push_back({gate_offset(), std::move(line)});
  }
  end.stopped(!link.input.contains('\n'));
  if (!end.has_news()) return;
  std::string frame;
  end.close_frame(frame, 0, node.stream().offset());
  link.gate.push_back({gate_offset(), std::move(frame)});
}

}  // namespace holdfast::simulation::sites
