#include "node/commands/json/replies.h"

#include <charconv>
#include <utility>

#include "common/base/double_format.h"
#include "common/base/text.h"
#include "node/commands/json/limits.h"

namespace holdfast::node::json_commands {
namespace {

// Turns the bytes from `start` on into a bulk string. Moving them is cheaper than measuring the text in advance.
void frame_as_bulk(std::string& out, size_t start) {
  char header[resp::Writer::kBulkOverhead] = "$";
  char* end = std::to_chars(header + 1, std::end(header) - 2, out.size() - start).ptr;
  *end++ = '\r';
  *end++ = '\n';
  out.insert(start, header, static_cast<size_t>(end - header));
  out += "\r\n";
}

// Numbers come back as they were stored, even if other commands write doubles with 17 digits.
void write_shortest(resp::Writer& reply, double number) {
  char digits[kDoubleChars];
  const std::string_view text(digits, write_double(digits, number, DoubleFormat::shortest));
  if (reply.protocol() != 3) return reply.bulk(text);
  reply.buffer().append(",").append(text).append("\r\n");
}

bool is_compact(const json::Spacing& spacing) {
  return spacing.indent.empty() && spacing.newline.empty() && spacing.space.empty();
}

size_t line_break_bytes(const json::Spacing& spacing, size_t level) {
  return spacing.newline.size() + level * spacing.indent.size();
}

// Returns how many bytes the spacing adds to a value. It stops counting far beyond any limit, before it can overflow.
size_t spacing_bytes(const json::Spacing& spacing, View value, size_t level) {
  if (!value.is_container() || value.size() == 0) return 0;
  const size_t per_child =
      line_break_bytes(spacing, level + 1) + (value.kind() == Kind::object ? spacing.space.size() : 0);
  size_t bytes = line_break_bytes(spacing, level);
  for (const json::Child& child : value.children()) {
    bytes += per_child + spacing_bytes(spacing, child.value, level + 1);
    if (bytes > 2 * json::kMaxTextBytes) break;
  }
  return bytes;
}

// Reserves room for a large value and its framing, so that the buffer does not double for the last few bytes. Returns false
// if the reply cannot grow. A small value is appended before its size is known, so the next call notices that.
bool reserve_text(resp::Writer& reply, View value, size_t spacing = 0) {
  const size_t text = value.memory_bytes() > json::kMaxPackedBytes ? json::text_size(value) : 0;
  const size_t bytes = text + spacing + resp::Writer::kBulkOverhead;
  if (!reply.reserve(bytes)) return false;
  if (text > 0) reply.buffer().reserve(reply.buffer().size() + bytes);
  return true;
}

}  // namespace

void write_text(resp::Writer& reply, View value) {
  const size_t start = reply.buffer().size();
  if (!reserve_text(reply, value)) return;
  json::append_text(reply.buffer(), value);
  frame_as_bulk(reply.buffer(), start);
}

void write_unescaped(resp::Writer& reply, std::string_view escaped) {
  std::string scratch;
  reply.bulk(json::unescape(escaped, scratch));
}

void write_resp(resp::Writer& reply, View value) {
  switch (value.kind()) {
    case Kind::null:
      return reply.null();
    case Kind::boolean:
      return reply.simple(value.boolean() ? "true" : "false");
    case Kind::integer:
      if (value.integer() > INT64_MAX) return reply.big_number(std::to_string(static_cast<uint64_t>(value.integer())));
      return reply.integer(static_cast<int64_t>(value.integer()));
    case Kind::real:
      return write_shortest(reply, value.real());
    case Kind::string:
      return write_unescaped(reply, value.escaped());
    case Kind::array:
    case Kind::object:
      break;
  }
  const bool object = value.kind() == Kind::object;
  reply.array(1 + size_t{value.size()} * (object ? 2 : 1));
  reply.simple(object ? "{" : "[");
  for (const json::Child& child : value.children()) {
    if (object) write_unescaped(reply, child.name);
    write_resp(reply, child.value);
  }
}

void write_valkey_resp(resp::Writer& reply, View value) {
  const bool beyond_resp2 =
      value.kind() == Kind::real || (value.kind() == Kind::integer && value.integer() > INT64_MAX);
  if (beyond_resp2) return write_text(reply, value);
  if (!value.is_container()) return write_resp(reply, value);
  const bool object = value.kind() == Kind::object;
  reply.array(1 + size_t{value.size()});
  reply.simple(object ? "{" : "[");
  for (const json::Child& child : value.children()) {
    if (object) {
      reply.array(2);
      write_unescaped(reply, child.name);
    }
    write_valkey_resp(reply, child.value);
  }
}

TextReply::TextReply(Call& call, json::Spacing spacing)
    : call_(call), out_(call.reply.buffer()), spacing_(spacing), reply_start_(out_.size()) {}

void TextReply::begin_bulk(View root) {
  bulk_start_ = out_.size();
  limit_ = reply_start_ + reply_allowance(call_);
  unmeasured_ = root;
}

void TextReply::end_bulk() { frame_as_bulk(out_, bulk_start_); }

Result<> TextReply::print(const Selection& selection) {
  const Matches& matches = selection.matches;
  if (auto fits = check_reply(call_, selection); !fits) return fits;
  if (auto fits = check_spacing(selection); !fits) return fits;
  if (selection.legacy) return print_value(matches.value(0));
  open('[');
  for (size_t i = 0; i < matches.size(); ++i) {
    begin_element();
    if (auto printed = print_value(matches.value(i)); !printed) return printed;
  }
  return close(']');
}

void TextReply::open(char bracket) {
  out_ += bracket;
  ++level_;
  empty_ = true;
}

void TextReply::begin_member(std::string_view name) {
  begin_element();
  std::string scratch;
  out_.append("\"").append(json::escape(name, scratch)).append("\":").append(spacing_.space);
}

Result<> TextReply::close(char bracket) {
  --level_;
  if (!std::exchange(empty_, false)) break_line();
  out_ += bracket;
  return check_size();
}

std::unexpected<Error> TextReply::abandon(const Error& error) {
  out_.resize(reply_start_);
  return std::unexpected(error);
}

void TextReply::begin_element() {
  if (!std::exchange(empty_, false)) out_ += ',';
  break_line();
}

void TextReply::break_line() {
  if (spacing_.newline.empty() && spacing_.indent.empty()) return;
  out_ += spacing_.newline;
  for (size_t i = 0; i < level_; ++i) out_ += spacing_.indent;
}

Result<> TextReply::print_value(View value) {
  const bool compact = is_compact(spacing_);
  if (!reserve_text(call_.reply, value, compact ? 0 : spacing_bytes(spacing_, value, level_))) return reply_too_large();
  if (compact) {
    json::append_text(out_, value);
  } else {
    json::append_spaced_text(out_, value, spacing_, level_);
  }
  return check_size();
}

Result<> TextReply::check_spacing(const Selection& selection) {
  if (is_compact(spacing_)) return {};
  if (selection.legacy) return check_size(spacing_bytes(spacing_, selection.matches.value(0), level_));
  size_t bytes = 0;
  for (size_t i = 0; i < selection.matches.size(); ++i) {
    bytes += line_break_bytes(spacing_, level_ + 1) + spacing_bytes(spacing_, selection.matches.value(i), level_ + 1);
    if (auto fits = check_size(bytes); !fits) return fits;
  }
  return {};
}

Result<> TextReply::check_size(size_t more) {
  const size_t size = out_.size() + more;
  if (size > limit_ && unmeasured_) limit_ += json::text_size(*std::exchange(unmeasured_, std::nullopt));
  return size <= limit_ ? Result<>() : reply_too_large();
}

}  // namespace holdfast::node::json_commands
