// A message for several clients, with its text in memory once, however many hold it. Executor thread only, except for
// the text, which other threads may read.
#pragma once

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "common/memory/mutable_text.h"
#include "common/resp/gathered_text.h"

namespace holdfast::server {

// The blocks in which output waits for all clients together (output_blocks.h).
struct OutputMemory {
  size_t waiting = 0;        // bytes in these blocks, those of a shared message once
  size_t counted_again = 0;  // what several clients hold, or a client and the data: each counts all of it
  size_t in_texts = 0;       // memory of the data's long strings that are sent from where they lie, once for each reply

  // Returns how much of these strings the data does not have any more. What the log, say, still needs of others may be
  // taken for it.
  size_t left_behind() const { return std::min(in_texts, memory::left_behind_bytes()); }
  // The same as the fields, with what has been left behind.
  size_t all_waiting() const { return waiting + left_behind(); }
  size_t all_counted_again() const { return counted_again - std::min(counted_again, left_behind()); }
};

class SharedMessage {
 public:
  // `memory` must outlive the message.
  SharedMessage(std::string text, OutputMemory& memory)
      : owner_(std::make_shared<const std::string>(std::move(text))),
        text_(*static_cast<const std::string*>(owner_.get())),
        memory_(memory) {}
  // Makes a message of a string that lies elsewhere. If it is a part of the data, that counts as one more holder.
  SharedMessage(resp::LongPart part, OutputMemory& memory)
      : owner_(std::move(part.owner)),
        text_(part.bytes),
        memory_(memory),
        in_text_(part.of_data ? memory::text_bytes(owner_) : 0),
        holders_(part.of_data ? 1 : 0) {
    memory_.in_texts += in_text_;
  }
  ~SharedMessage() { memory_.in_texts -= in_text_; }
  SharedMessage(const SharedMessage&) = delete;
  SharedMessage& operator=(const SharedMessage&) = delete;

  std::string_view text() const { return text_; }
  // Keeps the text alive, on any thread.
  const std::shared_ptr<const void>& owner() const { return owner_; }

  // Count the clients that have the message in their waiting output.
  void hold() { (holders_++ > 0 ? memory_.counted_again : memory_.waiting) += text_.size(); }
  void release() { (--holders_ > 0 ? memory_.counted_again : memory_.waiting) -= text_.size(); }

 private:
  const std::shared_ptr<const void> owner_;
  const std::string_view text_;
  OutputMemory& memory_;
  const size_t in_text_ = 0;
  size_t holders_ = 0;
};

}  // namespace holdfast::server
