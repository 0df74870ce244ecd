// Keeps the site state current while the node replays its primary's stream or its AOF. Executor thread only.
#pragma once

#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/engine/site_replay.h"
#include "node/keyspace/observer.h"

namespace holdfast::node {

class SiteDataset;
struct StreamRecord;

class SiteReplayer final : public SiteReplay, private KeyspaceObserver {
 public:
  // Enters itself in node.site().
  explicit SiteReplayer(SiteDataset& dataset);

  bool apply_record(Call& call) override;
  void begin_transaction() override;
  void end_transaction() override;
  std::string save() const override;
  void load(std::string_view saved) override;

 private:
  Result<> apply(const StreamRecord& record);
  void drop(std::string_view reason);
  void request_full_sync(std::string_view reason);

  void touched(int, std::string_view) override { changed_ = true; }
  void before_flush(int db) override;
  void before_swap(int, int) override { changed_ = true; }

  SiteDataset& dataset_;
  std::string resynced_history_;  // the replication ID for which a full sync was last requested
  bool changed_ = false;          // The current transaction has changed keys.
  bool recorded_ = false;         // It has had a state record.
};

}  // namespace holdfast::node
