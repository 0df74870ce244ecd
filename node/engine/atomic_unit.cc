#include "node/engine/atomic_unit.h"

#include <utility>

#include "node/engine/evictor.h"
#include "node/engine/node.h"
#include "node/engine/site_data.h"
#include "node/engine/site_writes.h"

namespace holdfast::node {
namespace {

// Returns whether a command changes more than the dataset, in a way that the undo log does not know.
bool is_irreversible(const command::CommandSpec& spec) {
  using namespace command;  // flags
  if (spec.has(kAdmin)) return !spec.has(kRepeatable);
  if (spec.has(kWrite)) return spec.name == "migrate" || spec.group == "scripting";
  return spec.has(kPubsub) && spec.has(kWhileSubscribed);
}

}  // namespace

AtomicUnit::AtomicUnit(Call& call, bool may_write)
    : call_(call), reply_begin_(call.reply.buffer().size()), db_(call.db()) {
  if (!may_write || call.origin != Origin::client || call.in_exec) return;
  memory_.emplace(call.node);
  effects_begin_ = call.node.effects().mark();
  call.keys.undo_log().begin([this](size_t bytes) { return memory_->has_room_for_undo(bytes); });
  call.node.set_atomic_unit(this);
}

AtomicUnit::~AtomicUnit() { commit(); }

// A slow script lets the commands of other clients in, and those are not part of it.
AtomicUnit* AtomicUnit::of(const Call& call) {
  AtomicUnit* const unit = call.node.atomic_unit();
  return unit != nullptr && (call.in_exec || &call == &unit->call_) ? unit : nullptr;
}

// A unit that cannot be undone must not be stopped either. As in Redis, it then runs to its end, or until the kernel kills the
// process, which has passed none of its changes on.
void AtomicUnit::commit() {
  if (call_.node.atomic_unit() != this) return;
  call_.node.set_atomic_unit(nullptr);
  memory_->lift_limits();
  call_.keys.undo_log().commit();
  for (auto& action : std::exchange(deferred_, {})) action();
}

bool AtomicUnit::admits(const Request& request) {
  if (refusal_) return false;
  if (is_irreversible(request.spec()) || !call_.keys.undo_log().can_undo()) {
    commit();
  } else if (!memory_->admits(request)) {
    refuse(call_.node.evictor().request_refusal());
  }
  return !refusal_;
}

void AtomicUnit::refuse(std::string error) {
  if (!refusal_ && call_.keys.undo_log().can_undo()) refusal_ = std::move(error);
}

void AtomicUnit::check_reply(size_t begin) {
  if (!call_.node.site().configured) return;
  const std::string_view replies = call_.reply.buffer();
  if (begin >= replies.size() || replies[begin] != '-' || !replies.substr(begin).contains(kUnsupportedAtSite)) return;
  refuse(std::string(replies.substr(begin + 1, replies.size() - begin - 3)));
}

bool AtomicUnit::finish() {
  if (!refusal_) {
    commit();
    return true;
  }
  Node& node = call_.node;
  call_.reply.take_back(reply_begin_);
  call_.session.db = db_;
  call_.keys.undo_log().undo();
  node.effects().discard_since(effects_begin_);
  if (node.site().has_state) node.site().data->writes_undone();
  deferred_.clear();
  commit();
  return false;
}

}  // namespace holdfast::node
