#include "tests/simulation/archive/model_group.h"

#include <algorithm>
#include <initializer_list>
#include <span>

#include "common/resp/writer.h"

namespace holdfast::simulation::archiving {

namespace {

std::string command(std::initializer_list<std::string_view> argv) {
  std::string bytes;
  resp::Writer(bytes).command(std::span(argv.begin(), argv.size()));
  return bytes;
}

size_t hash_of(const std::string& dataset) { return std::hash<std::string>()(dataset); }

}  // namespace

bool ModelNode::continues(const HistoryPosition& position) const {
  const bool shared = position.id == id || (position.id == former_id && position.offset <= former_end);
  return shared && backlog_after <= position.offset && position.offset <= offset();
}

ModelGroup::ModelGroup(Simulation& world) : world_(world), backlog_bytes_(world.chance(0.3) ? 1500 : 1'000'000) {
  replace_data(0);
  for (ModelNode& node : nodes_) node = nodes_[primary_];
}

void ModelGroup::write(int64_t unix_ms) {
  const std::string number = std::to_string(++writes_);
  const std::string value = world_.chance(0.05) ? std::string(world_.random().below(600), '*') : "flushall";
  std::string transaction = world_.chance(0.2) ? command({"PING"}) : command({"SET", number, value});
  if (world_.chance(0.02)) {
    states_[hash_of(nodes_[primary_].stream)].before_flush = true;
    transaction += command({"FLUSHALL"});
  } else if (world_.chance(0.8)) {
    return append(transaction, unix_ms);
  }
  append(command({"MULTI"}) + transaction + command({"INCR", number}) + command({"EXEC"}), unix_ms);
}

void ModelGroup::append(const std::string& transaction, int64_t unix_ms) {
  nodes_[primary_].stream += transaction;
  states_.emplace(hash_of(nodes_[primary_].stream), State{unix_ms});
}

void ModelGroup::replicate() {
  const ModelNode& primary = nodes_[primary_];
  for (ModelNode& node : nodes_) {
    if (&node != &primary && node.up && world_.chance(0.6)) {
      if (node.id != primary.id || !primary.continues({node.id, node.offset()})) {
        const bool partial = primary.continues({node.id, node.offset()});
        node.former_id = partial ? node.id : RunId();
        node.former_end = node.offset();
        if (!partial) node.backlog_after = primary.offset();
        node.id = primary.id;
        ++node.connections;
      }
      node.attached = true;
      node.stream = primary.stream;
    }
    node.backlog_after = std::max(node.backlog_after, node.offset() - backlog_bytes_);
  }
}

void ModelGroup::fail_over() {
  const size_t successor = world_.random().below(nodes_.size());
  ModelNode& node = nodes_[successor];
  if (successor == primary_ || !node.up) return;
  if (world_.chance(0.5)) {
    nodes_[primary_].up = false;
    ++nodes_[primary_].connections;
  }
  for (ModelNode& each : nodes_) each.attached = false;
  primary_ = successor;
  node.former_id = std::exchange(node.id, RunId::random(world_.random()));
  node.former_end = node.offset();
  ++node.connections;
}

void ModelGroup::replace_data(int64_t unix_ms) {
  ModelNode& node = nodes_[primary_];
  node = {.id = RunId::random(world_.random()), .former_id = {}, .stream = "", .connections = node.connections + 1};
  append(command({"SET", "origin", node.id.view()}), unix_ms);
  node.backlog_after = node.offset();
  for (ModelNode& each : nodes_) each.attached = false;
}

void ModelGroup::restart_nodes() {
  for (ModelNode& node : nodes_) node.up = true;
}

node::SourceReport ModelGroup::report(size_t node) const {
  const ModelNode& model = nodes_[node];
  return {.primary = node == primary_,
          .link_up = node != primary_ && model.attached,
          .knows_observers = true,
          .history = History::of_redis(model.id, model.former_id, model.former_end + 1, model.offset()),
          .backlog_after = model.backlog_after};
}

std::optional<int64_t> ModelGroup::written_at(const std::string& dataset) const {
  const auto found = states_.find(hash_of(dataset));
  return found == states_.end() ? std::nullopt : std::optional(found->second.unix_ms);
}

bool ModelGroup::is_followed_by_flush(const std::string& dataset) const {
  const auto found = states_.find(hash_of(dataset));
  return found != states_.end() && found->second.before_flush;
}

}  // namespace holdfast::simulation::archiving
