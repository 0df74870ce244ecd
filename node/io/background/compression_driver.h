// Drives the compression of values: gives its rounds their slices, and trains its dictionaries on another thread. Executor
// thread only.
#pragma once

#include <future>
#include <memory>
#include <thread>

#include "common/time/clock.h"
#include "node/engine/node.h"
#include "node/io/background/background_driver.h"
#include "node/keyspace/compression_cycle.h"

namespace holdfast::node {

class CompressionDriver {
 public:
  CompressionDriver(BackgroundDriver& background, const Clock& clock, Node& node);
  ~CompressionDriver();

  void set_enabled(bool on) { cycle_.set_enabled(on); }
  // To be called a few times a second.
  void tick();

 private:
  void begin_training(CompressionCycle::Training training);

  BackgroundDriver& background_;
  const Clock& clock_;
  CompressionCycle cycle_;
  SlicePlanner::TaskId task_;
  std::thread trainer_;
  std::future<std::unique_ptr<TextCompressor>> trained_;
};

}  // namespace holdfast::node
