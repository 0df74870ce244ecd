#include "tests/simulation/kit/simulation.h"

#include <chrono>

namespace holdfast::simulation {

Millis Simulation::between(int64_t low, int64_t high) {
  return Millis(low + static_cast<int64_t>(random_.below(static_cast<uint64_t>(high - low + 1))));
}

void Simulation::fail(const std::string& text) {
  if (whole_ != nullptr) return whole_->fail("{}: {}", name_, text);
  if (failed()) return;
  if (traced_) note_state();
  note("FAILURE {}", text);
  result_.failure = text;
}

void Simulation::add_to_trace(std::string_view line) {
  if (whole_ != nullptr) return whole_->note("{}: {}", name_, line);
  const std::chrono::duration<double> elapsed = now() - start_;
  result_.trace.push_back(fmt::format("{:>10.4f}s {}", elapsed.count(), line));
}

}  // namespace holdfast::simulation
