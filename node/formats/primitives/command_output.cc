#include "node/formats/primitives/command_output.h"

#include <utility>

namespace holdfast::node {

void CommandOutput::put(std::span<const std::string_view> argv) {
  writer_.command(argv);
  end();
}

void CommandOutput::select(int db) {
  if (std::exchange(db_, db) != db) put(std::array<std::string_view, 2>{"SELECT", std::to_string(db)});
}

void CommandOutput::put_raw(std::string_view bytes) {
  for (size_t at = 0; at < bytes.size(); at += kBlockBytes) {
    block_ += bytes.substr(at, kBlockBytes);
    end();
  }
}

Result<> CommandOutput::flush() {
  if (status_ && !block_.empty()) {
    status_ = sink_.write(block_);
    flushed_ += block_.size();
  }
  block_.clear();
  return status_;
}

}  // namespace holdfast::node
