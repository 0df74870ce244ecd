#include "node/io/background/compression_driver.h"

#include <utility>

#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

CompressionDriver::CompressionDriver(BackgroundDriver& background, const Clock& clock, Node& node)
    : background_(background),
      clock_(clock),
      cycle_(node.keys(), node.compression(), [&node] { return node.loading().has_value(); }),
      task_(background.add([this](Instant until) { return cycle_.slice(clock_, until); })) {}

CompressionDriver::~CompressionDriver() {
  if (trainer_.joinable()) trainer_.join();
}

void CompressionDriver::tick() {
  constexpr double kShare = 0.25;
  if (trained_.valid() && trained_.wait_for(Nanos(0)) == std::future_status::ready) {
    trainer_.join();
    cycle_.trained(trained_.get());
  }
  if (auto training = cycle_.take_training()) begin_training(std::move(*training));
  if (cycle_.tick(clock_.now())) background_.want(task_, kShare);
}

void CompressionDriver::begin_training(CompressionCycle::Training training) {
  const auto result = std::make_shared<std::promise<std::unique_ptr<TextCompressor>>>();
  auto future = result->get_future();
  auto thread = process::start_thread([result, training = std::move(training)]() mutable {
    process::name_thread("dictionary");
    (void)process::leave_open_files();
    process::step_back();
    auto better = CompressionCycle::Training(std::move(training)).run();
    // An account counts all that its thread has allocated and freed so far. Opened only now, it leaves out the 15 MB that
    // the training has needed, for which a full cache would evict keys.
    const memory::ThreadAccount account;
    result->set_value(std::move(better));
  });
  if (!thread) return cycle_.trained(nullptr);  // the next samples get another try
  trainer_ = std::move(*thread);
  trained_ = std::move(future);
}

}  // namespace holdfast::node
