// The part of ProxyLinks that writes and applies the records in the replication stream, the AOF and snapshots.
#include <utility>

#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/session/session_link.h"
#include "node/engine/admission.h"
#include "node/engine/execution_unit.h"
#include "node/engine/node.h"
#include "node/links/proxy_links.h"
#include "node/scripting/script_cache.h"

namespace holdfast::node {

namespace {

using Kind = StreamRecord::Kind;

}  // namespace

// --- Records.

// Records must not move a stream that waits for a successor, nor make replies wait for a disk or voters that have failed.
bool ProxyLinks::may_add_record() const {
  const WriteStatus status = node_.admission().write_status();
  return !node_.is_replica() && !pauses_stream(status) && !status.has(Obstacle::disk, Obstacle::too_few_voters);
}

void ProxyLinks::add_record(std::string_view record, bool logged) {
  const std::string_view ping[] = {"PING", record};
  node_.effects().push({Effect::kNoDb, ping}, logged ? Effects::Reach::all : Effects::Reach::replicas);
}

void ProxyLinks::send_record(std::string_view record, bool logged) {
  const bool enclosing = node_.effects().set_enclosing(false);
  add_record(record, logged);
  node_.effects().flush();
  node_.effects().set_enclosing(enclosing);
  node_.server().request_turn_end();
}

bool ProxyLinks::apply_record(Call& call) {
  const auto record = StreamRecord::parse(call.args[1]);
  if (!record) return false;
  begin_use(call.origin == Origin::log);
  call.monitored = true;  // a link's ID is secret
  bool logged =
      record->kind != Kind::in_use && record->kind != Kind::deliveries && record->kind != Kind::message_receipt;
  switch (record->kind) {
    case Kind::receipt:
    case Kind::message_receipt:
      flow_.apply_receipt(call, record->body);
      break;
    case Kind::deliveries:
      link::for_each_delivery(record->body, [this](const link::Delivery& delivery) { receipts_.release(delivery); });
      break;
    case Kind::abridged_frames:
      logged = flow_.apply_abridged(call, record->body);
      break;
    case Kind::evaluated_script:
    case Kind::loaded_script:
      add_script(record->body, record->kind == Kind::loaded_script);
      break;
    case Kind::scripts_flushed:
      if (node_.running_script() == nullptr) node_.forget_scripts(Keyspace::Free::lazily);
      break;
    case Kind::handover:
      mode_.apply(record->body, age_clock());
      break;
    case Kind::quiet:
      subscribers_.apply_quiet_record(record->body);
      break;
    case Kind::notification:
      if (call.origin == Origin::primary) events_.apply_notification(record->body);
      logged = false;
      break;
    case Kind::watches:
      if (call.origin == Origin::primary) watches_.mirror().apply(record->body);
      logged = false;
      break;
    case Kind::snapshot:
      if (call.origin == Origin::log) load(call.args[1]);
      break;
    case Kind::in_use:
      returning_.expect(parse_uint64(record->body));
      break;
    case Kind::site_state:
    case Kind::site_readiness:
    case Kind::undelivered_keys:
    case Kind::site_entries:
    case Kind::site_snapshot:
    case Kind::list_positions:
    case Kind::event_classes:
    case Kind::setting_changes:
    case Kind::settings_table:
      break;  // SiteReplay and SettingsControl apply these.
  }
  if (logged) call.force_propagation();
  call.reply.ok();
  return true;
}

// --- Messages.

void ProxyLinks::published(std::string_view channel, std::string_view text, bool to_shard, bool replayed) {
  if (!in_use_ || channel == kHelloChannel || (!replayed && node_.is_replica())) return;
  subscribers_.keep(to_shard ? RecentMessages::Kind::shard_message : RecentMessages::Kind::message, channel, text);
  // In strict mode, a link sees a message only once a successor would have it, so that it is neither lost nor repeated.
  const bool concerns_link = !subscribers_.clients().empty() || node_.effects().enclosing();
  if (!replayed && concerns_link && may_add_record()) ExecutionUnit::confirm_primary(node_);
}

// --- Scripts.

void ProxyLinks::share_script(Call& call, const scripting::Script& script) {
  using Shared = scripting::Script::Shared;
  const Shared wanted = script.loaded ? Shared::as_loaded : Shared::as_evaluated;
  if (script.shared == wanted || call.origin != Origin::client || call.session.link->read_only() || !may_add_record())
    return;
  script.shared = wanted;
  add_record(StreamRecord::begin(script.loaded ? Kind::loaded_script : Kind::evaluated_script) + script.text, true);
}

void ProxyLinks::scripts_flushed(Call& call) {
  if (in_use_ && call.origin == Origin::client && may_add_record()) {
    add_record(StreamRecord::begin(Kind::scripts_flushed), true);
  }
}

void ProxyLinks::add_script(std::string_view text, bool loaded) {
  using Shared = scripting::Script::Shared;
  if (node_.running_script() != nullptr) return;  // compiling would disturb it
  const auto script = loaded ? node_.scripts().load(text) : node_.scripts().evaluate(text);
  if (script) (*script)->shared = loaded ? Shared::as_loaded : Shared::as_evaluated;
}

// --- Files.

// The body is the receipt table, followed by a record for each script, all as strings. An empty string precedes
// the other records, which the files of 0.4.0 do not have.
std::shared_ptr<const std::string> ProxyLinks::snapshot() const {
  if (!in_use_) return nullptr;
  std::string records;
  if (node_.scripts_if_any() != nullptr) {
    node_.scripts_if_any()->for_each([&](const scripting::Script& script) {
      if (script.shared == scripting::Script::Shared::no) return;
      link::put_string(records,
                       StreamRecord::begin(script.loaded ? Kind::loaded_script : Kind::evaluated_script) + script.text);
    });
  }
  for (const std::string& other : {std::string(), mode_.snapshot(), subscribers_.quiet_record()})
    link::put_string(records, other);
  const size_t table_bytes = receipts_.saved_bytes();
  std::string record = StreamRecord::begin(Kind::snapshot);
  link::put_number(record, table_bytes);
  record.reserve(record.size() + table_bytes + records.size());
  receipts_.save(record);
  record += records;
  return snapshot_copies_.share(std::move(record));
}

void ProxyLinks::load(std::string_view text) {
  subscribers_.data_replaced();
  mode_.data_replaced();
  watches_.mirror().clear();
  const auto record = StreamRecord::parse(text);
  link::Reader reader(record ? record->body : std::string_view());
  if (!receipts_.load(reader.string(), age_clock())) return;
  // DEBUG LOADAOF keeps the replication ID, but the AOF does not have the deferred receipts.
  if (mode_.defers() && stream_.listening()) receipts_.reset(stream_.offset(), age_clock());
  begin_use(true);
  while (const auto script = StreamRecord::parse(reader.string())) {
    add_script(script->body, script->kind == Kind::loaded_script);
  }
  while (const auto other = StreamRecord::parse(reader.string())) {
    if (other->kind == Kind::handover) mode_.apply(other->body, age_clock());
    if (other->kind == Kind::quiet) subscribers_.apply_quiet_record(other->body);
  }
}

void ProxyLinks::receipts_follow(int64_t offset) {
  begin_use(true);
  receipts_.limit_to(offset, age_clock());
}

}  // namespace holdfast::node
