// A model of a primary and two replicas as an archiver sees them: their streams, replication IDs and backlogs.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "node/archive/source_report.h"
#include "tests/simulation/kit/simulation.h"

namespace holdfast::simulation::archiving {

struct ModelNode {
  RunId id, former_id;
  int64_t former_end = 0;
  std::string stream;  // from offset 0, which makes it the dataset too
  int64_t backlog_after = 0;
  bool up = true, attached = true;
  uint64_t connections = 0;  // It grows whenever the node disconnects its replicas.

  int64_t offset() const { return std::ssize(stream); }
  bool continues(const HistoryPosition& position) const;  // its answer to PSYNC
};

class ModelGroup {
 public:
  explicit ModelGroup(Simulation& world);

  void write(int64_t unix_ms);
  void replicate();  // Each replica makes some progress, or none.
  void fail_over();
  void replace_data(int64_t unix_ms);  // as DATASET RESTORE does
  void restart_nodes();

  static Endpoint address(size_t node) { return {"node", static_cast<uint16_t>(node)}; }
  const std::array<ModelNode, 3>& nodes() const { return nodes_; }
  size_t primary() const { return primary_; }
  node::SourceReport report(size_t node) const;

  // Returns when a primary had exactly this dataset, between two transactions.
  std::optional<int64_t> written_at(const std::string& dataset) const;
  bool is_followed_by_flush(const std::string& dataset) const;

 private:
  struct State {
    int64_t unix_ms = 0;
    bool before_flush = false;
  };

  void append(const std::string& transaction, int64_t unix_ms);

  Simulation& world_;
  const int64_t backlog_bytes_;
  std::array<ModelNode, 3> nodes_;
  size_t primary_ = 0;
  uint64_t writes_ = 0;
  std::map<size_t, State> states_;  // by the hash of the dataset
};

}  // namespace holdfast::simulation::archiving
