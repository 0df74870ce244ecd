#include "node/snapshot/chunk_queue.h"

#include <utility>

namespace holdfast::node {

namespace {

// Takes a chunk, and the ring's reference to it.
template <typename Ring>
ChunkQueue::Handed take(Ring& ring) {
  ChunkQueue::Handed taken;
  ring.consume_one([&taken](auto&& chunk) { taken.swap(chunk); });  // Newer versions of Boost pass an rvalue.
  return taken;
}

}  // namespace

void ChunkQueue::push(Chunk chunk) {
  waiting_.fetch_add(1, std::memory_order_relaxed);
  queue_.push(std::make_shared<Chunk>(std::move(chunk)));
  wake();
}

void ChunkQueue::end() {
  ended_.store(true, std::memory_order_release);
  wake();
}

std::optional<Chunk> ChunkQueue::used() {
  const Handed chunk = take(used_);
  if (!chunk) return std::nullopt;
  return std::move(*chunk);
}

// A post that comes too late only ends the next wait early.
void ChunkQueue::wait(Nanos most) {
  const size_t before = waiting();
  if (before == 0) return;
  executor_waits_.store(true, std::memory_order_seq_cst);
  if (waiting_.load(std::memory_order_seq_cst) >= before) (void)worked_off_.wait_for(most);
  executor_waits_.store(false, std::memory_order_relaxed);
}

ChunkQueue::Handed ChunkQueue::pop() {
  tokens_.wait();  // A signal has the same effect as wake().
  return take(queue_);
}

void ChunkQueue::worked_off(Handed chunk) {
  if (used_.write_available() > 0) used_.push(std::move(chunk));
  waiting_.fetch_sub(1, std::memory_order_seq_cst);
  if (executor_waits_.exchange(false, std::memory_order_seq_cst)) worked_off_.post();
}

}  // namespace holdfast::node
