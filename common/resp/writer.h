// Appends RESP2 or RESP3 values (protocol 2 or 3) to a byte buffer that the caller owns.
//
// Writes replies of a server as well as commands to one. Where a type exists in RESP3 only, writes what Redis sends in
// RESP2 (a map becomes a flat array, a double a bulk string, null a null bulk). Not thread-safe.
// Source: the RESP specification in Redis's documentation ("Redis serialization protocol specification").
#pragma once

#include <charconv>
#include <cstdint>
#include <cstring>
#include <span>
#include <string>
#include <string_view>

#include "common/resp/gathered_text.h"
#include "common/resp/memory_room.h"

namespace holdfast::resp {

class Writer {
 public:
  explicit Writer(std::string& out, int protocol = 2) : out_(&out), protocol_(protocol) {}

  // Leaves long strings where they lie, if they can be held there: the buffer lacks them, and `parts` tells where they
  // belong. It must outlive the writer. Not for the static functions and write().
  void gather(LongParts& parts) { parts_ = &parts; }

  // Makes large replies ask for their memory while `replying` is true. Both arguments must outlive the writer. Once a reply
  // is refused, the rest of it is ignored, and whoever runs the command must replace it. Commands need not check for that,
  // unless they would lose data or never end.
  void limit(MemoryRoom& room, const bool& replying) {
    room_ = &room;
    replying_ = &replying;
    granted_ = MemoryRoom::kUnaskedInCrowd;
  }
  // Ignores whatever does not fit MemoryRoom::kUnasked, except for errors. For replies that nobody reads.
  void truncate_large_replies() { truncates_ = true; }
  // Returns whether `bytes` may be appended to the buffer. Writing them then asks for nothing more.
  bool reserve(size_t bytes) { return out_->size() + bytes <= granted_ || reserve_more(bytes); }
  // For this many bytes that a command has claimed, one more byte stays free until it ends.
  static constexpr size_t kClaimedPerSpareByte = 4;
  // Returns whether the command may allocate `bytes` outside of the buffer. If not, its reply is refused, and it must end
  // without changing any data.
  bool claim(size_t bytes) {
    if (bytes > claimable_ && !claim_more(bytes)) return false;
    claimable_ -= bytes;
    claimed_ += bytes;
    counting_ = true;
    return true;
  }
  bool refused() const { return refused_; }
  // Removes what was written since the buffer had the size `mark`, and with it any refusal.
  void take_back(size_t mark);
  // Returns whether end_reply() must be called after the command.
  bool counting() const { return counting_; }
  // `more_follow`: the command is part of a transaction or script.
  void end_reply(bool more_follow);

  int protocol() const { return protocol_; }
  void set_protocol(int protocol) { protocol_ = protocol; }
  std::string& buffer() { return *out_; }
  // Returns how many bytes have been written since the buffer had the size `mark`, including gathered strings.
  size_t bytes_since(size_t mark) const {
    return out_->size() - mark + (parts_ == nullptr || parts_->empty() ? 0 : gathered_bytes_since(mark));
  }

  void ok() { out_->append("+OK\r\n"); }
  void simple(std::string_view text);
  // `text` starts with its code ("ERR no such key"); line breaks in it become spaces.
  void error(std::string_view text);
  void integer(int64_t value);
  // Like bulk(), but holds a long text instead of copying it even if it is not mapped.
  void shared_bulk(const memory::MutableText& text);
  void bulk(std::string_view bytes);
  void own_bulk(std::string bytes);  // the same without a copy if it is long
  void null();                       // RESP2: null bulk string
  void null_array();                 // RESP2: null array
  void array(size_t count) { header('*', count); }
  void map(size_t pairs);
  void set(size_t count) { header(protocol_ == 3 ? '~' : '*', count); }
  void push(size_t count) { header(protocol_ == 3 ? '>' : '*', count); }
  void boolean(bool value);
  void real(double value);
  void big_number(std::string_view digits);
  void verbatim(std::string_view bytes, std::string_view format = "txt");  // format: three letters
  // Writes many values cheaply: write(char*) writes up to `most` bytes and returns their end. put_bulk() writes one
  // bulk string, which takes its length and kBulkOverhead bytes at most, and returns its end.
  template <class Write>
  void write(size_t most, Write&& write) {
    const size_t before = out_->size();
    if (before + most > granted_ && !reserve_more(most)) [[unlikely]]
      return;
    out_->resize_and_overwrite(before + most,
                               [&](char* text, size_t) { return static_cast<size_t>(write(text + before) - text); });
  }
  static constexpr size_t kBulkOverhead = 32;
  static char* put_bulk(char* to, std::string_view bytes) {
    to = put_bytes(put_line(to, '$', bytes.size()), bytes);
    std::memcpy(to, "\r\n", 2);
    return to + 2;
  }
  void bulk_integer(int64_t value);  // a number as a bulk string
  void command(std::span<const std::string_view> argv);
  void raw(std::string_view bytes) {
    if (reserve(bytes.size())) out_->append(bytes);
  }

  // Write an aggregate of unknown length: take a mark, write the elements, then close the aggregate with their count.
  size_t begin_deferred() const { return out_->size(); }
  void end_deferred_array(size_t mark, size_t count) { insert_header(mark, '*', count); }
  void end_deferred_set(size_t mark, size_t count) { insert_header(mark, protocol_ == 3 ? '~' : '*', count); }
  void end_deferred_map(size_t mark, size_t pairs);

 private:
  // Writes `type`, the number and CR LF, which take at most kBulkOverhead - 2 bytes. Returns their end.
  static char* put_line(char* to, char type, uint64_t number) {
    *to++ = type;
    if (number < 10) {
      *to++ = static_cast<char>('0' + number);
    } else if (number < 100) {
      *to++ = static_cast<char>('0' + number / 10);
      *to++ = static_cast<char>('0' + number % 10);
    } else {
      to = std::to_chars(to, to + kBulkOverhead - 8, number).ptr;
    }
    std::memcpy(to, "\r\n", 2);
    return to + 2;
  }
  // Copies bytes and returns their end. Avoids a function call for short texts.
  static char* put_bytes(char* to, std::string_view bytes) {
    const char* from = bytes.data();
    const size_t size = bytes.size();
    if (size > 16) {
      std::memcpy(to, from, size);
    } else if (size >= 8) {
      uint64_t first, last;
      std::memcpy(&first, from, 8);
      std::memcpy(&last, from + size - 8, 8);
      std::memcpy(to, &first, 8);
      std::memcpy(to + size - 8, &last, 8);
    } else if (size >= 4) {
      uint32_t first, last;
      std::memcpy(&first, from, 4);
      std::memcpy(&last, from + size - 4, 4);
      std::memcpy(to, &first, 4);
      std::memcpy(to + size - 4, &last, 4);
    } else {
      for (size_t i = 0; i < size; ++i) to[i] = from[i];
    }
    return to + size;
  }
  void header(char type, uint64_t count);
  bool leave_long(std::string_view bytes);
  size_t gathered_bytes_since(size_t mark) const;
  void add_part(LongPart part);
  void insert_header(size_t mark, char type, uint64_t count);
  bool is_limited() const { return room_ != nullptr && *replying_; }
  bool has_room(size_t bytes, size_t total, MemoryRoom::Use use);
  bool reserve_more(size_t bytes);
  bool claim_more(size_t bytes);
  bool refuse();

  std::string* out_;
  int protocol_;
  bool counting_ = false;  // Some of the fields from `granted_` on have changed.
  bool truncates_ = false;
  LongParts* parts_ = nullptr;             // null: long strings are copied
  size_t granted_ = MemoryRoom::kUnasked;  // The buffer may grow to this size without asking.
  size_t claimable_ = MemoryRoom::kUnaskedInCrowd;
  size_t claimed_ = 0;    // by the current command
  size_t overdraft_ = 0;  // what the current reply has written beyond `granted_`
  bool refused_ = false;
  bool was_short_ = false;  // see MemoryRoom::has_room()
  bool looked_at_crowd_ = false;
  MemoryRoom* room_ = nullptr;
  const bool* replying_ = nullptr;
};

}  // namespace holdfast::resp
