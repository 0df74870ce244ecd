#include "node/proxy/recent_messages.h"

#include <algorithm>

namespace holdfast::node {

namespace {

size_t bytes_of(std::string_view channel, std::string_view text) {
  return sizeof(RecentMessages::Message) + channel.size() + text.size();
}

}  // namespace

void RecentMessages::add(int64_t offset, bool to_shard, std::string_view channel, std::string_view text, Instant now) {
  const size_t bytes = bytes_of(channel, text);
  if (bytes > kMaxBytes) return reset(std::max(complete_from_, offset + 1));
  while (bytes_ + bytes > kMaxBytes) drop_oldest();
  messages_.push_back({offset, now, to_shard, std::string(channel), std::string(text)});
  bytes_ += bytes;
}

std::ranges::subrange<std::deque<RecentMessages::Message>::const_iterator> RecentMessages::since(int64_t offset) const {
  return {std::ranges::lower_bound(messages_, offset, {}, &Message::offset), messages_.end()};
}

void RecentMessages::drop_oldest() {
  const Message& message = messages_.front();
  complete_from_ = std::max(complete_from_, message.offset + 1);
  bytes_ -= bytes_of(message.channel, message.text);
  messages_.pop_front();
}

void RecentMessages::expire(Instant now) {
  while (!messages_.empty() && now - messages_.front().published > kLifetime) drop_oldest();
}

void RecentMessages::reset(int64_t offset) {
  messages_.clear();
  bytes_ = 0;
  complete_from_ = offset;
}

void RecentMessages::limit_to(int64_t offset) {
  if (complete_from_ > offset || (!messages_.empty() && messages_.back().offset > offset)) reset(offset);
}

}  // namespace holdfast::node
