#include "node/sites/replay/site_replayer.h"

#include <utility>

#include "common/log/log.h"
#include "node/engine/node.h"
#include "node/engine/site_control.h"
#include "node/formats/sites/saved_site.h"
#include "node/proxy/stream_record.h"
#include "node/sites/lists/list_positions.h"
#include "node/sites/state_record.h"
#include "node/sites/store/site_dataset.h"

namespace holdfast::node {

namespace {

using RecordKind = StreamRecord::Kind;

// The site state comes last in a base, so that the base's commands do not count as unrecorded writes.
Result<> load_from_base(SiteDataset& dataset, const StreamRecord& record) {
  if (dataset.state().exists()) return fail("The site state appears twice");
  Keyspace& keys = dataset.node().keys();
  if (record.kind == RecordKind::site_entries) {
    if (auto checked = check_site_entry(record.body, keys.database_count()); !checked) return checked;
    return load_site_entry(record.body, *keys.open_site_tables());
  }
  auto state = parse_site_state(record.body);
  if (!state) return std::unexpected(state.error());
  dataset.loaded(std::move(*state));
  return {};
}

}  // namespace

SiteReplayer::SiteReplayer(SiteDataset& dataset) : dataset_(dataset) {
  watch_keys(false);
  dataset.node().keys().add_observer(*this);
  dataset.node().site().replay = this;
}

bool SiteReplayer::apply_record(Call& call) {
  const auto record = StreamRecord::parse(call.args[1]);
  if (!record) return false;
  if (record->kind == RecordKind::site_snapshot && record->body == sites::kFormatMark) {
    call.monitored = true;
    call.force_propagation();
    call.reply.ok();
    return true;
  }
  if (record->kind == RecordKind::site_entries || record->kind == RecordKind::site_snapshot) {
    const Result<> loaded = call.origin == Origin::log ? load_from_base(dataset_, *record) : Result<>();
    loaded ? call.reply.ok() : call.reply.error("ERR Bad data format: " + loaded.error().text);
    return true;
  }
  if (record->kind == RecordKind::site_readiness) {
    SiteControl* control = call.node.site().control;
    if (call.origin == Origin::primary && control != nullptr) control->readiness_announced(record->body);
    call.monitored = true;
    call.reply.ok();
    return true;
  }
  if (record->kind == RecordKind::undelivered_keys) {
    if (call.origin == Origin::primary) sites::UndeliveredKeys::apply_update(record->body, dataset_.undelivered_copy());
    call.monitored = true;
    call.reply.ok();
    return true;
  }
  if (record->kind != RecordKind::site_state && record->kind != RecordKind::list_positions) return false;
  call.monitored = true;
  if (const auto time =
          record->kind == RecordKind::site_state ? sites::parse_announcement(record->body) : std::nullopt) {
    if (call.origin == Origin::primary) dataset_.time_announced(*time);
    call.reply.ok();
    return true;
  }
  const sites::Round horizon = dataset_.state().horizon();
  if (const auto applied = apply(*record); !applied) {
    drop(applied.error().text);
    if (call.origin == Origin::primary) request_full_sync(applied.error().text);
  }
  // No background task runs during a load, so a long AOF would collect the metadata of all its writes.
  if (call.origin == Origin::log && dataset_.state().horizon() != horizon && dataset_.wants_sweep()) {
    dataset_.sweep(Instant::max());
  }
  call.force_propagation();
  call.reply.ok();
  return true;
}

Result<> SiteReplayer::apply(const StreamRecord& record) {
  if (record.kind == RecordKind::list_positions) {
    if (!dataset_.state().exists()) return fail("the changes belong to a site state that this node does not have");
    return dataset_.positions().apply(record.body);
  }
  recorded_ = true;
  const Result<> applied = sites::apply_state_record(record.body, dataset_.state(), dataset_.store());
  dataset_.state_changed();
  return applied;
}

void SiteReplayer::begin_transaction() {
  changed_ = recorded_ = false;
  watch_keys(true);
}

void SiteReplayer::before_flush(int db) {
  changed_ = true;
  if (watches_keys()) dataset_.positions().flush(db);
}

void SiteReplayer::end_transaction() {
  if (!watches_keys()) return;
  watch_keys(false);
  if (changed_ && !recorded_) drop("keys were changed by a server that does not keep it");
}

void SiteReplayer::drop(std::string_view reason) {
  if (!dataset_.state().exists()) return;
  log::warning("This node drops the state of site {}, so its data cannot merge with other sites any more: {}",
               dataset_.state().name, reason);
  dataset_.drop();
}

// A source that only passes the stream on, such as a Redis replica, has no site state in its snapshots. Another full
// sync would not help then.
void SiteReplayer::request_full_sync(std::string_view reason) {
  Replication& replication = dataset_.node().replication();
  const auto position = replication.saved_position();
  if (!position || position->id.view() == resynced_history_) return;
  resynced_history_ = position->id.view();
  replication.request_full_sync(fmt::format("This replica needs a full sync to get the site state: {}", reason));
}

std::string SiteReplayer::save() const { return save_site_state(dataset_.state()); }

void SiteReplayer::load(std::string_view saved) {
  if (auto state = parse_site_state(saved)) return dataset_.loaded(std::move(*state));
  if (dataset_.state().exists() || dataset_.node().keys().site_tables() != nullptr) dataset_.drop();
}

}  // namespace holdfast::node
