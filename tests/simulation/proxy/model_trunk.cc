#include "tests/simulation/proxy/model_trunk.h"

#include "tests/simulation/proxy/world.h"

namespace holdfast::simulation::proxy {

namespace {

void exchange_bytes(link::TrunkEnd& end, link::TrunkEnd::Channel& channel, std::string& output, std::string& input) {
  const size_t earlier = input.size();
  input.resize(earlier + channel.unread_bytes());
  end.read(channel, std::span(input).subspan(earlier));
  if (output.empty() || channel.is_reset()) return;
  const size_t count = end.begin_data(channel, output.size());
  end.add_data(std::string_view(output).substr(0, count));
  output.erase(0, count);
}

}  // namespace

ModelTrunk::ModelTrunk(World& world)
    : world_(world),
      budget_{.limit = world.wide_windows ? 4 * TrunkEnd::kMaxWindow : TrunkEnd::kMaxWindow},
      proxy_(std::make_unique<TrunkEnd>(TrunkEnd::Side::proxy, budget_)),
      node_(TrunkEnd::Side::node, budget_) {}

void ModelTrunk::open(Connection& connection) {
  proxy_->open().listener = this;
  connections_.push_back(&connection);
  connection.trunk = this;
}

void ModelTrunk::carry() {
  for (size_t i = 0; i < connections_.size(); ++i) {
    if (TrunkEnd::Channel* channel = proxy_->find(i + 1)) serve_proxy(*connections_[i], *channel);
    if (TrunkEnd::Channel* channel = node_.find(i + 1)) serve_node(*connections_[i], *channel);
  }
  deliver(*proxy_, up_, node_);
  while (TrunkEnd::Channel* channel = node_.accept()) channel->listener = this;
  if (!cut_) deliver(node_, down_, *proxy_);
}

void ModelTrunk::serve_proxy(Connection& connection, TrunkEnd::Channel& channel) {
  exchange_bytes(*proxy_, channel, connection.to_trunk, connection.from_trunk);
  connection.channel_reset = channel.is_reset();
  if (!connection.proxy_open) proxy_->close(channel);
}

void ModelTrunk::serve_node(Connection& connection, TrunkEnd::Channel& channel) {
  exchange_bytes(node_, channel, connection.down, connection.up);
  if (channel.is_reset() || (!connection.node_open && connection.down.empty())) node_.close(channel);
}

void ModelTrunk::deliver(TrunkEnd& from, std::string& wire, TrunkEnd& to) {
  if (from.must_send()) {
    wire += from.output();
    from.sent(from.output().size());
  }
  from.give_turns();
  if (const auto taken = to.receive(world_.take_piece(wire)); !taken)
    world_.fail("a trunk failed: {}", taken.error().text);
}

void ModelTrunk::take_over() {
  const std::string saved = proxy_->save();
  proxy_ = std::make_unique<TrunkEnd>(TrunkEnd::Side::proxy, budget_);
  if (!proxy_->restore(saved)) return world_.fail("a saved trunk was refused");
  for (size_t id = 1; id <= connections_.size(); ++id) {
    if (TrunkEnd::Channel* channel = proxy_->find(id)) channel->listener = this;
  }
}

void ModelTrunk::cut() {
  cut_ = true;
  proxy_->reset_all();
}

}  // namespace holdfast::simulation::proxy
