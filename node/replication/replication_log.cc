#include "node/replication/replication_log.h"

#include <algorithm>
#include <utility>

#include "common/base/assert.h"
#include "common/resp/writer.h"

namespace holdfast::node {

ReplicationLog::ReplicationLog(const RunId& id, uint64_t backlog_bytes)
    : id_(id), history_{.branches = {{.id = id, .served_ms = 0}}}, stream_(backlog_bytes) {}

void ReplicationLog::feed(const Effect& effect) {
  if (!listening()) return;
  if (may_be_module_write(effect.argv) && is_module_write(effect.argv)) note_module_write();
  scratch_.clear();
  resp::Writer writer(scratch_.text);
  writer.gather(scratch_.parts);
  if (effect.db >= 0 && effect.db != selected_db_) {
    const std::string number = std::to_string(effect.db);
    const std::string_view select[] = {"SELECT", number};
    writer.command(select);
    selected_db_ = effect.db;
  }
  writer.command(effect.argv);
  scratch_.for_each_piece([&](std::string_view piece) {
    stream_.append(piece);
    return true;
  });
  scratch_.parts.clear();
  // This buffer counts toward maxmemory, so one large command must not enlarge it permanently.
  constexpr size_t kLargestKept = 256 * 1024;
  if (scratch_.text.capacity() > kLargestKept) [[unlikely]]
    std::string().swap(scratch_.text);
  wake();
  written_ = stream_.end();
  // If the sentinels' hellos or expiry counted as writes, an idle primary would seem to have data worth keeping.
  if (!effect.expiry && classifier_.next(effect.argv) == StreamContent::write) changed_ = written_;
}

History ReplicationLog::history() const { return {history_.branches, offset(), changed_}; }

void ReplicationLog::served(Millis time) {
  if (history_.empty() || history_.branches.back().served_ms == Branch::kUnknown) return;
  history_.branches.back().served_ms += time.count();
}

void ReplicationLog::begin_branch(const RunId& id, bool supersedes) {
  id_ = id;
  history_.add({.id = id, .from = offset(), .served_ms = 0, .supersedes = supersedes});
}

History ReplicationLog::data_history() const {
  if (history_.empty()) return {{{id_}}, offset(), written_};
  return {history_.branches, offset(), replica_ && !has_history_ ? History::kSomewhere : changed_};
}

void ReplicationLog::feed_ping() {
  if (listening() && !quiet_) append("*1\r\n$4\r\nPING\r\n");
}

bool ReplicationLog::feed_ping(std::string_view argument) {
  if (!listening() || quiet_) return false;
  feed_question({"PING", argument});
  return true;
}

void ReplicationLog::feed_getack(bool synced) { feed_question({"REPLCONF", "GETACK", synced ? kGetackSynced : "*"}); }

void ReplicationLog::feed_marker(uint64_t epoch, int64_t committed) {
  feed_question({"REPLCONF", "GETACK", std::to_string(epoch) + ":" + std::to_string(committed)});
}

void ReplicationLog::feed_open_slots(std::string_view text) {
  feed_question({"REPLCONF", "GETACK", "*", kOpenSlotsWord, text});
}

void ReplicationLog::feed_question(std::initializer_list<std::string_view> argv) {
  if (!listening()) return;
  scratch_.clear();
  resp::Writer(scratch_.text).command(std::span(argv.begin(), argv.size()));
  append(scratch_.text);
}

void ReplicationLog::append(std::string_view bytes) {
  stream_.append(bytes);
  wake();
}

void ReplicationLog::wake() {
  if (!std::exchange(awake_, true) && wake_) wake_();
}

void ReplicationLog::forward(std::string_view bytes, StreamContent content) {
  HOLDFAST_ASSERT(replica_ && active_);
  append(bytes);
  if (content != StreamContent::nothing) written_ = stream_.end();
  if (content == StreamContent::write) changed_ = written_;
}

void ReplicationLog::start_stream(int64_t position) {
  stream_.start(position);
  dialects_ = {};
  has_module_write_ = false;
  active_ = true;
  selected_db_ = -1;
}

void ReplicationLog::activate(const RunId& fresh_id) {
  if (active_) return;
  if (!replica_) change_id(fresh_id);
  start_stream(offset_);
}

void ReplicationLog::deactivate(const RunId& fresh_id) {
  if (!active_ || replica_) return;
  offset_ = stream_.end();
  active_ = false;
  stream_.start(offset_);
  change_id(fresh_id);
}

void ReplicationLog::become_primary(const RunId& fresh_id) {
  HOLDFAST_ASSERT(replica_);
  replica_ = false;
  dialects_.set_from(offset(), CommandDialect::common);
  has_history_ = false;
  id2_ = id_;
  second_offset_ = offset() + 1;
  // Without a stream nothing tells of its writes, so its data must not pass for the old history's.
  if (!active_) changed_ = written_ = second_offset_;
  begin_branch(fresh_id, false);
  selected_db_ = -1;  // replicas that continue have the database selected that the old primary selected last
}

void ReplicationLog::change_id(const RunId& fresh_id) {
  begin_branch(fresh_id, true);
  changed_ = offset();
  id2_ = RunId();
  second_offset_ = -1;
}

void ReplicationLog::supersede(const RunId& fresh_id, const History& old, int64_t past) {
  offset_ = std::max(offset(), past);
  active_ = false;
  history_.branches = old.branches;
  change_id(fresh_id);
  loaded_id_.reset();
  changed_ = written_ = ++offset_;
  has_history_ = replica_;
  start_stream(offset_);
}

void ReplicationLog::overrule(const History& old) {
  history_.branches = old.branches;
  begin_branch(id_, true);
}

void ReplicationLog::become_replica() {
  if (replica_) return;
  replica_ = true;
  has_history_ = true;
  if (!active_) start_stream(offset_);
}

std::optional<HistoryPosition> ReplicationLog::resume_position() const {
  if (!replica_ || !has_history_) return std::nullopt;
  return HistoryPosition{id_, offset()};
}

bool ReplicationLog::continued_as(const std::optional<RunId>& id) {
  HOLDFAST_ASSERT(replica_ && has_history_ && active_);
  if (!id || *id == id_) return false;
  id2_ = id_;
  second_offset_ = offset() + 1;
  id_ = *id;
  history_.add({.id = id_, .from = offset()});
  return true;
}

void ReplicationLog::forget_history() {
  has_history_ = false;
  history_ = {};
  changed_ = 0;
  loaded_id_.reset();
  offset_ = offset();
  active_ = false;
  stream_.start(offset_);
}

void ReplicationLog::adopt(const HistoryPosition& position) {
  HOLDFAST_ASSERT(replica_);
  id_ = position.id;
  id2_ = RunId();
  second_offset_ = -1;
  history_.branches = {{id_}};
  offset_ = changed_ = written_ = position.offset;
  has_history_ = true;
  start_stream(offset_);
}

void ReplicationLog::restore_part_of(const RunId& history) {
  HOLDFAST_ASSERT(replica_ && !has_history_);
  history_.branches = {{history}};
}

void ReplicationLog::restore_as_replica(const HistoryPosition& position, CommandDialect dialect) {
  replica_ = true;
  loaded_position_ = position;
  adopt(position);
  dialects_.set_from(offset(), dialect);
}

void ReplicationLog::restore_as_primary(const HistoryPosition& position, const RunId& fresh_id) {
  HOLDFAST_ASSERT(!replica_ && !active_);
  id2_ = position.id;
  second_offset_ = position.offset + 1;
  loaded_position_ = position;
  offset_ = changed_ = written_ = position.offset;
  history_.branches = {{position.id}};
  begin_branch(fresh_id, false);
  start_stream(offset_);
}

}  // namespace holdfast::node
