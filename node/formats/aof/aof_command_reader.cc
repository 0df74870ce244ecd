#include "node/formats/aof/aof_command_reader.h"

#include <algorithm>
#include <cstring>
#include <limits>
#include <utility>

#include "common/base/text.h"
#include "common/memory/pages.h"
#include "node/formats/aof/aof_format.h"

namespace holdfast::node {

namespace {

constexpr size_t kReadBytes = 256 * 1024;
constexpr size_t kMaxReadBytes = 1024 * 1024;

// Accepts the file's own commands whatever the limits for clients are.
constexpr resp::RequestLimits kLimits{.max_bulk = std::numeric_limits<int64_t>::max() / 2, .authenticated = true};

}  // namespace

Result<AofCommandReader::Item> AofCommandReader::next() {
  start_ += item_bytes_;
  item_bytes_ = 0;
  if (!batch_.empty() && ++number_ < batch_.size()) {
    item_bytes_ = batch_bytes_[number_];
    return Item::command;
  }
  batch_.clear();
  long_texts_.clear();
  number_ = 0;
  if (start_ == filled_) {
    const auto more = read_more();
    if (!more) return std::unexpected(more.error());
    if (!*more) return Item::end;
  }
  switch (buffer_[start_]) {
    case '*':
      parse_ahead();
      if (batch_.empty()) return read_command();
      item_bytes_ = batch_bytes_[0];
      return Item::command;
    case '#':
      return read_annotation();
    default:
      return malformed(fmt::format("expected '*', got 0x{:02x}", static_cast<uint8_t>(buffer_[start_])));
  }
}

// Parses whole, valid commands up to the first thing that is anything else; read_command() will report what that is.
void AofCommandReader::parse_ahead() {
  std::array<size_t, kMaxBatch> firsts;
  size_t count = 0;
  std::string_view input = rest();
  ahead_.rewind();
  for (; count < kMaxBatch && input.starts_with('*'); ++count) {
    if (ahead_.parse_next(input, kLimits) != resp::RequestParser::Status::request) break;
    if (!malformed_command(input.substr(0, ahead_.consumed()), ahead_.args()).empty()) break;
    firsts[count] = ahead_.first_argument();
    batch_.push_back(ahead_.args());  // only the size counts: the array may still move
    batch_bytes_[count] = ahead_.consumed();
    input.remove_prefix(ahead_.consumed());
  }
  for (size_t i = 0; i < count; ++i) batch_[i] = {ahead_.batch_args() + firsts[i], batch_[i].size()};
}

Result<bool> AofCommandReader::read_more() {
  if (start_ > 0) {  // drop what was consumed
    std::memmove(buffer_.data(), buffer_.data() + start_, filled_ - start_);
    buffer_offset_ += start_;
    filled_ -= start_;
    start_ = 0;
  }
  const size_t wanted = std::clamp(filled_, kReadBytes, kMaxReadBytes);
  if (buffer_.capacity() < filled_ + wanted) {
    memory::reserve_in_place_of(buffer_, std::max(filled_ + wanted, 2 * buffer_.capacity()));
  }
  if (buffer_.size() < filled_ + wanted) buffer_.resize(filled_ + wanted);
  const auto count = file_.read_at(buffer_offset_ + filled_, std::span(buffer_).subspan(filled_, wanted));
  if (!count) return std::unexpected(count.error());
  filled_ += *count;
  return *count > 0;
}

Result<AofCommandReader::Item> AofCommandReader::read_annotation() {
  while (true) {
    const std::string_view line = rest();
    const size_t end = line.find('\n');
    if (end != std::string_view::npos && end < kMaxAnnotation) {
      annotation_ = line.substr(1, end - 1);
      if (aof::is_damaged_annotation(annotation_)) return malformed("zero bytes in an annotation");
      if (annotation_.ends_with('\r')) annotation_.remove_suffix(1);
      item_bytes_ = end + 1;
      return Item::annotation;
    }
    if (line.size() >= kMaxAnnotation) return malformed("too long annotation");
    const auto more = read_more();
    if (!more) return std::unexpected(more.error());
    if (!*more) return Item::torn;
  }
}

Result<AofCommandReader::Item> AofCommandReader::read_command() {
  while (true) {
    switch (parser_.parse(rest(), kLimits)) {
      case resp::RequestParser::Status::request: {
        const std::string_view fault = malformed_command(rest(), parser_.args());
        if (!fault.empty()) return malformed(std::string(fault));
        item_bytes_ = parser_.consumed();
        args_ = parser_.args();
        if (item_bytes_ >= memory::MutableText::kMappedFrom) move_long_arguments();
        return Item::command;
      }
      case resp::RequestParser::Status::error:
        return malformed(parser_.error());
      case resp::RequestParser::Status::need_more:
        break;
    }
    const auto more = read_more();
    if (!more) return std::unexpected(more.error());
    if (!*more) return torn_command();
  }
}

// A node admits a long argument if it fits once, so it must not be resident twice while that node loads it.
void AofCommandReader::move_long_arguments() {
  const auto is_long = [](std::string_view word) { return word.size() >= memory::MutableText::kMappedFrom; };
  if (std::ranges::none_of(args_, is_long)) return;
  moved_args_.assign(args_.begin(), args_.end());
  args_ = moved_args_;
  for (std::string_view& word : moved_args_) {
    if (!is_long(word)) continue;
    memory::MutableText& text = long_texts_.emplace_back(memory::MutableText::to_fill(word.size()));
    std::span<char> left = std::span(buffer_).subspan(static_cast<size_t>(word.data() - buffer_.data()), word.size());
    while (!left.empty()) {
      const std::span<char> to = text.room(std::min(left.size(), kMaxReadBytes));
      std::ranges::copy(left.first(to.size()), to.begin());
      text.add(to.size());
      memory::discard_pages(left.first(to.size()));
      left = left.subspan(to.size());
    }
    word = std::as_const(text);
  }
}

// The file ends, and the parser would wait for more. That can be a torn write only if what is there begins a command.
Result<AofCommandReader::Item> AofCommandReader::torn_command() {
  const std::string_view item = rest();
  size_t at = 0;
  for (char prefix = '*'; at < item.size(); prefix = '$') {
    const size_t digits = item.find_first_not_of("0123456789", at + 1);
    if (item[at] != prefix) return malformed(fmt::format("expected '{}'", prefix));
    if (digits == std::string_view::npos) break;
    const std::string_view end = item.substr(digits, 2);
    if (end != "\r\n" && end != "\r") return malformed("a length is not followed by CRLF");
    const auto length = parse_int64(item.substr(at + 1, digits - at - 1));
    at = digits + 2;
    if (prefix == '*') continue;
    if (!length || static_cast<uint64_t>(*length) >= item.size() - std::min(at, item.size())) break;
    at += static_cast<size_t>(*length);
    if (!std::string_view("\r\n").starts_with(item.substr(at, 2))) {
      return malformed("an argument is not followed by CRLF");
    }
    at += 2;
  }
  return Item::torn;
}

// The parser serves connections and checks only the bytes that it needs. This checks a command to its last byte.
std::string_view AofCommandReader::malformed_command(std::string_view item, std::span<const std::string_view> args) {
  if (args.empty()) return "empty command";
  if (item.substr(item.find('\r')).substr(0, 3) != "\r\n$") return "expected '$'";
  for (const std::string_view argument : args) {
    const auto at = static_cast<size_t>(argument.data() - item.data());
    if (item.substr(at - 2, 2) != "\r\n") return "a length is not followed by CRLF";
    if (item.substr(at + argument.size(), 2) != "\r\n") return "an argument is not followed by CRLF";
  }
  return {};
}

Result<AofCommandReader::Item> AofCommandReader::malformed(std::string reason) {
  reason_ = std::move(reason);
  if (rest().starts_with('*')) {
    const size_t end = rest().find_first_not_of("0123456789", 1);
    if (end != std::string_view::npos) changed_line_end_ = aof::changed_line_end(rest().substr(end));
  }
  if (!changed_line_end_.empty()) return Item::corrupt;
  const auto zeros = zero_tail_start();
  if (!zeros) return std::unexpected(zeros.error());
  // A write was torn if the zeros begin inside the item and the bytes before them are the beginning of a command.
  if (*zeros >= buffer_offset_ + filled_) return Item::corrupt;
  const std::string_view before = rest().substr(0, *zeros > offset() ? static_cast<size_t>(*zeros - offset()) : 0);
  if (before.empty()) return Item::torn;
  if (before.front() == '#') return before.find('\n') == std::string_view::npos ? Item::torn : Item::corrupt;
  resp::RequestParser parser;
  if (before.front() == '*' && parser.parse(before, kLimits) == resp::RequestParser::Status::need_more) {
    return Item::torn;
  }
  return Item::corrupt;
}

// Returns where the zeros at the end of the file begin, searching from the item's start; without any, the file's size.
Result<uint64_t> AofCommandReader::zero_tail_start() {
  const auto last_other = [](std::string_view bytes) { return bytes.find_last_not_of('\0'); };
  uint64_t end = buffer_offset_ + filled_;
  const size_t in_buffer = last_other(rest());
  uint64_t zeros = in_buffer == std::string_view::npos ? offset() : offset() + in_buffer + 1;
  std::string block(kReadBytes, '\0');
  while (true) {
    const auto count = file_.read_at(end, block);
    if (!count) return std::unexpected(count.error());
    if (*count == 0) return zeros;
    const size_t in_block = last_other(std::string_view(block).substr(0, *count));
    if (in_block != std::string_view::npos) zeros = end + in_block + 1;
    end += *count;
  }
}

}  // namespace holdfast::node
