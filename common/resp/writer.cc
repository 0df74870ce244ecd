#include "common/resp/writer.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <utility>

#include "common/base/text.h"
#include "common/memory/pages.h"

namespace holdfast::resp {
namespace {

constexpr size_t kPartBytes = 400;         // what a gathered string takes as a block of a client's output
constexpr size_t kSpareBytes = 64 * 1024;  // of a large buffer, so that short appends never make it copy itself
constexpr size_t kShortReply = 256;        // An error in its place would save nothing.

// Returns what a request that has taken `total` may take before it asks again. A small one must not need a whole step.
size_t step_after(size_t total) { return std::min(total, MemoryRoom::kStep); }

}  // namespace

// --- The limit on memory.

// A hash table that grows takes a share of its size at once.
bool Writer::has_room(size_t bytes, size_t total, MemoryRoom::Use use) {
  const size_t later = claimed_ / kClaimedPerSpareByte + (parts_ == nullptr ? 0 : parts_->size() * kPartBytes);
  const bool is_small = total + later <= MemoryRoom::kUnasked;
  return room_->has_room(bytes + later + step_after(total), is_small ? MemoryRoom::Use::small : use, was_short_);
}

bool Writer::reserve_more(size_t bytes) {
  const size_t end = out_->size() + bytes;
  if (refused_ || truncates_) return !refused_ && end <= MemoryRoom::kUnasked;
  if (!is_limited()) return true;
  counting_ = true;
  if (end <= MemoryRoom::kUnasked && !std::exchange(looked_at_crowd_, true) && !room_->is_crowded()) {
    granted_ += MemoryRoom::kUnasked - MemoryRoom::kUnaskedInCrowd;
    if (end <= granted_) return true;
  }
  const size_t capacity = std::max(end + 2 * kSpareBytes, 2 * out_->capacity());
  const bool moves = end + 2 * kSpareBytes > out_->capacity();
  const bool is_short = overdraft_ + bytes <= kShortReply;
  if (is_short && !moves) {
    overdraft_ += bytes;
    return true;
  }
  if (moves && has_room(end, end, MemoryRoom::Use::reply)) {
    out_->reserve(capacity);
  } else if (is_short || has_room(bytes, end, MemoryRoom::Use::reply)) {
    if (moves) memory::reserve_in_place_of(*out_, capacity);
  } else {
    was_short_ |= bytes <= MemoryRoom::kStep;
    return refuse();
  }
  // The buffer must not reach its capacity without asking, because it would then be resident twice.
  if (!is_short) granted_ = std::min(end + step_after(end), out_->capacity() - kSpareBytes);
  return true;
}

bool Writer::claim_more(size_t bytes) {
  if (refused_) return false;
  const size_t total = std::max(claimed_ + bytes, MemoryRoom::kUnaskedInCrowd);
  if (is_limited() && !has_room(bytes, total, MemoryRoom::Use::work)) return refuse();
  claimable_ = bytes + step_after(total);
  return true;
}

bool Writer::refuse() {
  counting_ = refused_ = true;
  granted_ = claimable_ = 0;
  return false;
}

void Writer::take_back(size_t mark) {
  while (parts_ != nullptr && !parts_->empty() && parts_->back().at >= mark) parts_->pop_back();
  const size_t removed = out_->size() - mark;
  out_->resize(mark);
  if (std::exchange(refused_, false)) claimable_ = kShortReply;
  overdraft_ = 0;
  if (removed < MemoryRoom::kStep) return;
  // The client may be slow to read what is left, and the capacity would count toward maxmemory until then.
  memory::release_spare_pages(*out_);
  if (mark < MemoryRoom::kUnasked) out_->shrink_to_fit();
  was_short_ = false;
}

// What the commands of a transaction or script take adds up, unless they have left little in the buffer.
void Writer::end_reply(bool more_follow) {
  claimed_ = overdraft_ = 0;
  if (more_follow && (out_->size() >= MemoryRoom::kStep || (parts_ != nullptr && !parts_->empty()))) {
    // The next command may take the room that this one was granted.
    const size_t before_moving = std::max(out_->capacity(), 2 * kSpareBytes) - kSpareBytes;
    granted_ = std::min({granted_, out_->size() + MemoryRoom::kStep, before_moving});
    return;
  }
  granted_ = room_ == nullptr ? MemoryRoom::kUnasked : MemoryRoom::kUnaskedInCrowd;
  was_short_ = looked_at_crowd_ = false;
  if (more_follow) return;
  claimable_ = MemoryRoom::kUnaskedInCrowd;
  counting_ = false;
}

// --- Values.

void Writer::header(char type, uint64_t count) {
  write(kBulkOverhead, [=](char* to) { return put_line(to, type, count); });
}

void Writer::insert_header(size_t mark, char type, uint64_t count) {
  char line[kBulkOverhead];
  const auto length = static_cast<size_t>(put_line(line, type, count) - line);
  out_->insert(mark, line, length);
  if (parts_ == nullptr) return;
  for (auto part = parts_->rbegin(); part != parts_->rend() && part->at >= mark; ++part) part->at += length;
}

size_t Writer::gathered_bytes_since(size_t mark) const {
  size_t bytes = 0;
  for (auto part = parts_->rbegin(); part != parts_->rend() && part->at >= mark; ++part) bytes += part->bytes.size();
  return bytes;
}

void Writer::end_deferred_map(size_t mark, size_t pairs) {
  if (protocol_ == 3) {
    insert_header(mark, '%', pairs);
  } else {
    insert_header(mark, '*', pairs * 2);
  }
}

void Writer::simple(std::string_view text) {
  if (!reserve(text.size() + 3)) return;
  out_->push_back('+');
  out_->append(text);
  out_->append("\r\n");
}

void Writer::error(std::string_view text) {
  out_->push_back('-');
  const size_t start = out_->size();
  out_->append(text);
  for (size_t i = start; i < out_->size(); ++i) {
    if ((*out_)[i] == '\r' || (*out_)[i] == '\n') (*out_)[i] = ' ';
  }
  out_->append("\r\n");
}

void Writer::integer(int64_t value) {
  if (value >= 0) return header(':', static_cast<uint64_t>(value));
  write(kBulkOverhead, [value](char* to) {
    *to = ':';
    to = std::to_chars(to + 1, to + kBulkOverhead - 2, value).ptr;
    std::memcpy(to, "\r\n", 2);
    return to + 2;
  });
}

void Writer::add_part(LongPart part) {
  if (!parts_->empty() && is_limited()) {
    granted_ -= std::min(granted_, kPartBytes);
    counting_ = true;
  }
  header('$', part.bytes.size());
  if (refused_) return;
  part.at = out_->size();
  part.total = part.bytes.size() + (parts_->empty() ? 0 : parts_->back().total);
  parts_->push_back(std::move(part));
  out_->append("\r\n");
}

bool Writer::leave_long(std::string_view bytes) {
  auto owner = parts_ == nullptr ? nullptr : memory::hold(bytes);
  if (owner == nullptr) return false;
  add_part({.at = 0, .owner = std::move(owner), .bytes = bytes, .of_data = true});
  return true;
}

void Writer::own_bulk(std::string bytes) {
  if (parts_ == nullptr || bytes.size() < memory::MutableText::kHeldFrom) return bulk(bytes);
  const auto owner = std::make_shared<const std::string>(std::move(bytes));
  add_part({.at = 0, .owner = owner, .bytes = *owner, .of_data = false});
}

void Writer::shared_bulk(const memory::MutableText& text) {
  // On a proxy link, copying a shorter text is cheaper. In a large reply, memory matters more.
  constexpr size_t kSharedFrom = 32 * 1024, kSharedInLargeReply = 4 * kPartBytes;
  const size_t shortest = out_->size() < MemoryRoom::kStep ? kSharedFrom : kSharedInLargeReply;
  if (parts_ == nullptr || text.size() < shortest) return bulk(text);
  add_part({.at = 0, .owner = text.hold(), .bytes = text, .of_data = true});
}

void Writer::bulk(std::string_view bytes) {
  if (bytes.size() >= memory::MutableText::kHeldFrom && leave_long(bytes)) [[unlikely]]
    return;
  write(bytes.size() + kBulkOverhead, [bytes](char* to) { return put_bulk(to, bytes); });
}

void Writer::null() { out_->append(protocol_ == 3 ? "_\r\n" : "$-1\r\n"); }
void Writer::null_array() { out_->append(protocol_ == 3 ? "_\r\n" : "*-1\r\n"); }

void Writer::map(size_t pairs) {
  if (protocol_ == 3) {
    header('%', pairs);
  } else {
    header('*', pairs * 2);
  }
}

void Writer::boolean(bool value) {
  if (protocol_ == 3) {
    out_->append(value ? "#t\r\n" : "#f\r\n");
  } else {
    integer(value ? 1 : 0);
  }
}

void Writer::real(double value) {
  char text[kDoubleChars];
  const auto length = static_cast<size_t>(write_double(text, value) - text);
  if (protocol_ != 3) return bulk({text, length});
  if (!reserve(length)) return;
  out_->push_back(',');
  out_->append(text, length);
  out_->append("\r\n");
}

void Writer::big_number(std::string_view digits) {
  if (!reserve(digits.size())) return;
  if (protocol_ == 3) {
    out_->push_back('(');
    out_->append(digits);
    out_->append("\r\n");
  } else {
    bulk(digits);
  }
}

void Writer::verbatim(std::string_view bytes, std::string_view format) {
  if (protocol_ != 3) return bulk(bytes);
  if (!reserve(bytes.size() + kBulkOverhead)) return;
  header('=', bytes.size() + 4);
  out_->append(format);
  out_->push_back(':');
  out_->append(bytes);
  out_->append("\r\n");
}

void Writer::bulk_integer(int64_t value) {
  char text[24];
  const char* end = std::to_chars(text, text + sizeof text, value).ptr;
  bulk({text, static_cast<size_t>(end - text)});
}

void Writer::command(std::span<const std::string_view> argv) {
  size_t most = kBulkOverhead;
  for (const auto& argument : argv) most += argument.size() + kBulkOverhead;
  if (parts_ != nullptr && most >= memory::MutableText::kHeldFrom) {
    array(argv.size());
    for (const auto& argument : argv) bulk(argument);
    return;
  }
  write(most, [argv](char* to) {
    to = put_line(to, '*', argv.size());
    for (const auto& argument : argv) to = put_bulk(to, argument);
    return to;
  });
}

}  // namespace holdfast::resp
