// An archiver with the shipped SourceChooser, Recorder and Spool. It stands in for the driver in node/io/archive, and must
// call them in the same order.
#pragma once

#include <deque>
#include <optional>
#include <string>

#include "node/archive/recorder.h"
#include "node/archive/source_chooser.h"
#include "tests/simulation/archive/model_group.h"

namespace holdfast::simulation::archiving {

inline constexpr const char* kOwner = "0123456789abcdef";

class ModelArchiver {
 public:
  ModelArchiver(Simulation& world, const ModelGroup& group, FileSystem& disk);

  bool has_started() const { return opened_; }  // The real archiver exits if it cannot open its spool.
  void step(archive::Second now);
  std::deque<node::SpooledFile>& waiting() { return waiting_; }

 private:
  struct Link {
    size_t node = 0;
    uint64_t connection = 0;
    int64_t offset = 0;
  };

  void follow(const node::SourceChooser::Choice& choice, archive::Second now);
  Result<> receive(archive::Second now);

  Simulation& world_;
  const ModelGroup& group_;
  std::deque<node::SpooledFile> waiting_;
  node::Spool spool_;
  node::Recorder recorder_;
  node::SourceChooser chooser_{false};
  const bool opened_;
  std::optional<Link> link_;
  bool slow_ = false;  // The link is slower than the writes.
};

}  // namespace holdfast::simulation::archiving
