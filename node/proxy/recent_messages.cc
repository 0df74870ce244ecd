#include "node/proxy/recent_messages.h"

#include <algorithm>

#include "common/memory/allocation.h"

namespace holdfast::node {

namespace {

size_t heap_bytes(std::string_view text) {
  return text.size() <= std::string().capacity() ? 0 : allocation_size(text.size() + 1);
}

size_t bytes_of(std::string_view channel, std::string_view text) {
  return sizeof(RecentMessages::Message) + heap_bytes(channel) + heap_bytes(text);
}

}  // namespace

void RecentMessages::add(int64_t offset, Kind kind, std::string_view channel, std::string_view text, Instant now) {
  const size_t bytes = bytes_of(channel, text);
  added_bytes_ += bytes;
  if (bytes > max_bytes_) return note_dropped(offset, kind);
  while (bytes_ + bytes > max_bytes_) drop_oldest();
  messages_.push_back({offset, now, kind, std::string(channel), std::string(text)});
  bytes_ += bytes;
}

std::ranges::subrange<std::deque<RecentMessages::Message>::const_iterator> RecentMessages::since(int64_t offset) const {
  return {std::ranges::lower_bound(messages_, offset, {}, &Message::offset), messages_.end()};
}

int64_t RecentMessages::quiet_since() const {
  return messages_.empty() ? all_from_ : std::max(all_from_, messages_.back().offset + 1);
}

void RecentMessages::note_dropped(int64_t offset, Kind kind) {
  all_from_ = std::max(all_from_, offset + 1);
  if (kind != Kind::notification) complete_from_ = std::max(complete_from_, offset + 1);
}

void RecentMessages::drop_oldest() {
  const Message& message = messages_.front();
  note_dropped(message.offset, message.kind);
  bytes_ -= bytes_of(message.channel, message.text);
  messages_.pop_front();
}

void RecentMessages::expire(Instant now) {
  while (!messages_.empty() && now - messages_.front().published > kLifetime) drop_oldest();
}

void RecentMessages::limit_memory(size_t bytes) {
  max_bytes_ = std::min(bytes, kMaxBytes);
  while (bytes_ > max_bytes_) drop_oldest();
}

void RecentMessages::reset(int64_t offset) {
  messages_.clear();
  bytes_ = 0;
  complete_from_ = all_from_ = offset;
}

void RecentMessages::limit_to(int64_t offset) {
  if (all_from_ > offset || (!messages_.empty() && messages_.back().offset > offset)) reset(offset);
}

}  // namespace holdfast::node
