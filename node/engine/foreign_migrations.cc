#include "node/engine/foreign_migrations.h"

#include <algorithm>

#include "common/log/log.h"
#include "node/cluster/routing/route.h"
#include "node/engine/cluster_control.h"
#include "node/engine/lost_slots.h"
#include "node/engine/node.h"

namespace holdfast::node {

bool ForeignMigrations::apply(const cluster::SlotRecord& record, Deletion deletion) {
  if (const auto* trimmed = std::get_if<cluster::SlotTrim>(&record)) {
    LostSlots& lost = node_.lost_slots();
    const bool sliced = deletion == Deletion::in_slices && node_.cluster() != nullptr;
    sliced ? lost.trim(trimmed->slots) : lost.trim_now(trimmed->slots);
    return true;
  }
  if (const auto* ended = std::get_if<cluster::ImportEnd>(&record)) return end(ended->name);
  const auto* job = std::get_if<cluster::SlotImport>(&record);
  if (job == nullptr || node_.cluster() == nullptr) return false;
  begin(*job);
  return true;
}

// An earlier import of the same slots is over, although its final record is missing if its primary crashed.
void ForeignMigrations::begin(const cluster::SlotImport& job) {
  end(job.name);
  for (cluster::SlotSet shared = slots_ & job.slots; !shared.empty(); shared = slots_ & job.slots) {
    const unsigned slot = shared.next(0);
    end(std::ranges::find_if(imports_, [&](const auto& earlier) { return earlier.slots.has(slot); })->name);
  }
  imports_.push_back(job);
  job.slots.for_each([this](unsigned slot) { slots_.add(slot); });
}

bool ForeignMigrations::end(std::string_view name) {
  const auto found = std::ranges::find(imports_, name, &cluster::SlotImport::name);
  if (found == imports_.end()) return false;
  slots_ = slots_ - found->slots;
  imports_.erase(found);
  return true;
}

SlotRecords ForeignMigrations::records() const {
  SlotRecords records;
  for (const cluster::SlotImport& job : imports_) records.push_back(cluster::begin_record(job));
  if (node_.lost_slots().trimming()) records.push_back(cluster::trim_record(node_.lost_slots().trimmed()));
  return records;
}

void ForeignMigrations::clear() {
  imports_.clear();
  slots_ = {};
  node_.lost_slots().cancel_trim();
}

void ForeignMigrations::load(const SlotRecords& records) {
  size_t malformed = 0;
  for (const std::vector<std::string>& words : records) {
    const std::vector<std::string_view> args(words.begin(), words.end());
    if (const auto record = cluster::parse_slot_record(args)) {
      apply(*record, Deletion::immediately);
    } else {
      ++malformed;
    }
  }
  if (malformed > 0) log::warning("Skipped {} malformed records of slot migrations in the RDB file", malformed);
}

// The keys of a slot without an owner may exist nowhere else, for example if nodes.conf was lost.
bool ForeignMigrations::hides(unsigned slot) const {
  if (!slots_.has(slot)) return false;
  const cluster::Table& table = node_.cluster()->table();
  return table.owner(slot) != nullptr && !cluster::stores(table, slot);
}

void ForeignMigrations::abort_imports() {
  // A replica that does not know its primary's address yet has no link, and is a replica only in the table.
  if (imports_.empty() || node_.is_replica() || node_.cluster()->table().myself().is_replica()) return;
  for (size_t i = imports_.size(); i-- > 0;) {
    if (abort(imports_[i])) end(imports_[i].name);
  }
}

// Returns whether the import is over. The final record comes last, so that a successor can continue the deletion.
bool ForeignMigrations::abort(const cluster::SlotImport& job) {
  cluster::SlotSet filled;
  job.slots.for_each([&](unsigned slot) {
    if (node_.keys().keys_in_slot(slot) > 0 && hides(slot)) filled.add(slot);
  });
  node_.lost_slots().add(filled);
  if (!filled.empty() || !node_.lost_slots().allowed()) return false;
  const bool succeeded = (job.slots - node_.cluster()->table().myself().slots).empty();
  if (!succeeded) {
    log::warning(
        "The atomic slot migration {} to this shard was interrupted and has been aborted. Its slots stay with their "
        "owner: move them again with redis-cli --cluster reshard",
        job.name);
  }
  const std::vector<std::string> words = cluster::end_record(job, succeeded);
  const std::vector<std::string_view> args(words.begin(), words.end());
  node_.effects().push_always({0, args});
  node_.pass_on_removals();
  return true;
}

}  // namespace holdfast::node
