// A primary whose group is a model: one replica that applies the state records some time later.
#pragma once

#include "tests/simulation/sites/primary.h"

namespace holdfast::simulation::sites {

class ModelPrimary final : public Primary {
 public:
  ModelPrimary(World& world, int site, Dataset dataset, Takeover takeover);
  ~ModelPrimary() override { close_all(); }

  // Lets the replica apply up to `most` transactions.
  void replicate(size_t most = SIZE_MAX);
  void begin_wait();

  void poll() override;
  void clean_up(int steps) override;
  bool has_passed_gate(int64_t offset) const override;
  uint64_t epoch() const override { return sentinel_epoch; }
  bool replicas_have_site_name() const override { return replica_has_name; }
  bool repeats_writes() const override { return elected_; }
  int64_t request_durability() override { return gate_offset(); }
  Durability durability(int64_t offset) const override;

  uint64_t sentinel_epoch;
  Dataset replica;
  bool replica_absent = false;
  bool replica_has_name = true;
  bool disk_full = false;

 private:
  struct Wait {
    Round round = 0;
    Writes writes;
  };

  bool can_write() const override { return !disk_full; }
  void append(Transaction transaction) override { stream_.push_back(std::move(transaction)); }
  int64_t gate_offset() override;
  void install(Dataset synced) override;

  const bool elected_;  // in strict mode
  std::deque<Transaction> stream_;
  int64_t replicated_ = 0;
  MetadataSweep replica_sweep_;
  std::optional<Wait> wait_;
};

}  // namespace holdfast::simulation::sites
