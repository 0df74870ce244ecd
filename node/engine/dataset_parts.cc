#include "node/engine/dataset_parts.h"

#include <array>

#include "node/engine/cluster_control.h"
#include "node/engine/foreign_migrations.h"
#include "node/engine/libraries.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/settings_control.h"
#include "node/engine/site_replay.h"

namespace holdfast::node {
namespace {

struct DatasetPart {
  virtual ~DatasetPart() = default;
  virtual void save(Node& node, SavedParts& saved, SaveKind kind) const = 0;
  // Clears the state that cannot wait for load(), which is not called for an AOF without an RDB base.
  virtual void prepare(Node&, LoadKind) const {}
  virtual void load(Node& node, const SavedParts& saved, LoadKind kind) const = 0;
};

bool replaces_dataset(LoadKind kind) { return kind != LoadKind::merge && kind != LoadKind::append; }

struct FunctionsPart final : DatasetPart {
  void save(Node& node, SavedParts& saved, SaveKind) const override { saved.libraries = node.libraries().codes(); }
  void prepare(Node& node, LoadKind kind) const override {
    if (kind == LoadKind::aof) node.libraries().clear();
  }
  void load(Node& node, const SavedParts& saved, LoadKind kind) const override {
    if (kind == LoadKind::site_sync) return;  // Each site has its own functions.
    Libraries& libraries = node.libraries();
    // DEBUG RELOAD reports an error if both the node and the file have functions.
    if (kind == LoadKind::append && libraries.set().function_count() > 0) return;
    replaces_dataset(kind) ? libraries.replace(saved.libraries) : libraries.add(saved.libraries);
  }
};

struct SlotRecordsPart final : DatasetPart {
  void save(Node& node, SavedParts& saved, SaveKind) const override {
    saved.slot_records = node.foreign_migrations().records();
  }
  // An unfinished trim of the old dataset would delete keys of the new one.
  void prepare(Node& node, LoadKind kind) const override {
    if (replaces_dataset(kind)) node.foreign_migrations().clear();
  }
  // A backup that is restored into a cluster brings only the keys of this node's slots, and no migration.
  void load(Node& node, const SavedParts& saved, LoadKind kind) const override {
    if (kind != LoadKind::restore || node.cluster() == nullptr) node.foreign_migrations().load(saved.slot_records);
  }
};

struct ReceiptsPart final : DatasetPart {
  void save(Node& node, SavedParts& saved, SaveKind) const override {
    if (const LinkControl* links = node.links()) saved.link_record = links->snapshot();
  }
  void load(Node& node, const SavedParts& saved, LoadKind) const override {
    if (LinkControl* links = node.links()) links->load(saved.link_record ? *saved.link_record : std::string_view());
  }
};

// Only a full sync carries open slots, because a node stores its own in nodes.conf. A sync that names none closes them all.
struct OpenSlotsPart final : DatasetPart {
  void save(Node& node, SavedParts& saved, SaveKind kind) const override {
    if (kind == SaveKind::full_sync && node.cluster() != nullptr) saved.open_slots = node.cluster()->open_slots_text();
  }
  void load(Node& node, const SavedParts& saved, LoadKind kind) const override {
    ClusterControl* cluster = node.cluster();
    if (kind == LoadKind::full_sync && cluster != nullptr) cluster->read_open_slots(saved.open_slots, true);
  }
};

// The site tables are loaded with the keys. After a site sync, DatasetRestorer installs the state that it has adopted.
struct SiteStatePart final : DatasetPart {
  void save(Node& node, SavedParts& saved, SaveKind) const override {
    if (node.site().has_state && node.site().replay != nullptr) saved.site_state = node.site().replay->save();
  }
  void prepare(Node& node, LoadKind) const override {
    if (SiteReplay* replay = node.site().replay) replay->load({});
  }
  void load(Node& node, const SavedParts& saved, LoadKind kind) const override {
    SiteReplay* replay = node.site().replay;
    if (replay != nullptr && loads_site_state(kind) && kind != LoadKind::site_sync) replay->load(saved.site_state);
  }
};

struct SettingsPart final : DatasetPart {
  void save(Node& node, SavedParts& saved, SaveKind) const override {
    if (const SettingsControl* control = node.settings()) saved.settings = settings::encode(control->machine().table());
  }
  void load(Node& node, const SavedParts& saved, LoadKind kind) const override {
    const auto table = settings::parse_table(saved.settings);  // The file's reader has validated it.
    if (table && node.settings() != nullptr) node.settings()->load(*table, kind);
  }
};

template <class Part>
const Part kPart;
constexpr auto kDatasetParts =
    std::to_array<const DatasetPart*>({&kPart<FunctionsPart>, &kPart<SlotRecordsPart>, &kPart<ReceiptsPart>,
                                       &kPart<OpenSlotsPart>, &kPart<SiteStatePart>, &kPart<SettingsPart>});

}  // namespace

SavedParts save_parts(Node& node, SaveKind kind) {
  SavedParts saved;
  for (const DatasetPart* part : kDatasetParts) {
    if (kind != SaveKind::site_sync || part == &kPart<SiteStatePart>) part->save(node, saved, kind);
  }
  return saved;
}

bool loads_site_state(LoadKind kind) { return replaces_dataset(kind) && kind != LoadKind::restore; }

void prepare_parts(Node& node, LoadKind kind) {
  for (const DatasetPart* part : kDatasetParts) part->prepare(node, kind);
}

void load_parts(Node& node, const SavedParts& saved, LoadKind kind) {
  const SavedParts nothing;  // Another site's receipts and slot records would mean nothing here.
  for (const DatasetPart* part : kDatasetParts) part->load(node, kind == LoadKind::site_sync ? nothing : saved, kind);
}

void clear_parts(Node& node) {
  prepare_parts(node, LoadKind::rdb_file);
  load_parts(node, {}, LoadKind::rdb_file);
}

}  // namespace holdfast::node
