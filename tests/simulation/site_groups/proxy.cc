#include "tests/simulation/site_groups/proxy.h"

#include <algorithm>

#include "common/base/text.h"
#include "tests/simulation/kit/excuses.h"

namespace holdfast::simulation::sites {

using sentinel::proxy::ProxiedClient;

std::string take_piece(std::string& pipe, RandomSource& random) {
  std::string piece = pipe.substr(0, random.chance(0.7) ? pipe.size() : random.below(pipe.size() + 1));
  pipe.erase(0, piece.size());
  return piece;
}

Proxy::Proxy(Group& group)
    : group_(group),
      locator_({group.sentinel_at(0).address, group.sentinel_at(1).address, group.sentinel_at(2).address}),
      client_(group.now()) {}

void Proxy::send_request() {
  constexpr size_t kPipeline = 4;
  if (requests_.size() - answered_ == kPipeline || !client_.takes_input()) return;
  client_.take_input(fmt::format("{}\n", requests_.size()), group_.now());
  requests_.emplace_back();
}

GroupPrimary* Proxy::target() const {
  const HoldfastNode* named = locator_.primary() ? group_.node_at(*locator_.primary()) : nullptr;
  return named == nullptr ? nullptr : group_.primary_at(named->host);
}

void Proxy::ask_sentinel() {
  next_question_at_ = group_.now() + Millis(200);
  const SentinelProcess& process = group_.sentinel_at(group_.any_host());
  if (!process.up) return locator_.lost(process.address);
  const sentinel::Sentinel& core = process.core();
  const bool switched = locator_.heard(
      process.address,
      {core.run_id().str(), core.summary(group_.name)->config_epoch.value, core.primary_address(group_.name)},
      group_.now());
  if (switched && std::exchange(link_, nullptr)) client_.link_lost(true, group_.now());
}

void Proxy::interrupt() {
  if (!link_) return;
  link_->up.resize(group_.random().below(link_->up.size() + 1));
  link_.reset();
  client_.link_lost(false, group_.now());
}

void Proxy::step() {
  const Instant now = group_.now();
  if (now >= next_question_at_) ask_sentinel();
  if (link_ && !loses_replies_ && !link_->down.empty())
    client_.take_output(take_piece(link_->down, group_.random()), now);
  read_replies();
  if (client_.state() == ProxiedClient::State::ended) {
    const std::string_view why = client_.disconnect() ? text_of(*client_.disconnect()).name : "closed";
    group_.note("the proxy disconnects its client: {}", why);
    if (!may_disconnect) group_.fail("a client is disconnected without need: {}", why);
    ++group_.world.outcome.disconnects;
    client_ = ProxiedClient(now);
    answered_ = requests_.size();
  }
  if (client_.state() == ProxiedClient::State::held) {
    link_.reset();
    loses_replies_ = false;
    if (target() == nullptr) return;
    link_ = std::make_shared<ProxyLink>(requests_);
    target()->accept(link_);
    client_.greet({.origin = "client", .hold_time = Seconds(600)}, now);
  }
  if (!link_->open_at_node) return interrupt();
  sentinel::proxy::ByteQueue& output = client_.to_node();
  link_->up += output.view();
  output.clear();
}

void Proxy::read_replies() {
  if (client_.to_client().empty()) return;
  for (const std::string_view line : split(client_.to_client().view(), '\n')) {
    if (line.empty()) continue;
    if (parse_uint64(line) != answered_) return group_.fail("request {} gets the reply '{}'", answered_, line);
    requests_[answered_++].acknowledged = true;
  }
  client_.to_client().clear();
}

void Proxy::check(const Writes& kept, bool keeps_acknowledged) const {
  for (const ProxiedRequest& request : requests_) {
    const size_t counted = std::ranges::count_if(request.executions, [&](size_t write) { return kept[write]; });
    if (counted > 1) group_.fail("an increment through the proxy counts twice");
    if (counted == 0 && request.acknowledged && (keeps_acknowledged || !excuse("site_loses_acknowledged_write")))
      group_.fail("an acknowledged increment is lost");
  }
}

}  // namespace holdfast::simulation::sites
