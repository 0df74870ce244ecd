// Reads the primitives of the RDB format: bytes, lengths, strings and the running checksum.
//
// The input is hostile: memory grows as bytes arrive, never because of a length field alone. The first failure is
// latched: every later read returns false, and error() returns it. If the source ends in the middle of anything, the
// error is kShortRead. One thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/types/listpack.h"
#include "node/types/value.h"

namespace holdfast::node {

class RdbDecoder {
 public:
  static constexpr std::string_view kShortRead = "Short read or OOM loading DB. Unrecoverable error, aborting now.";

  RdbDecoder(ByteSource& source, bool checksum);

  bool read_byte(uint8_t& byte);
  bool read_bytes(char* out, size_t count);
  bool read_little_endian(uint64_t& number, size_t bytes);
  bool read_length(uint64_t& length);  // a string encoding in its place is corruption
  bool read_string(std::string& text);
  // The same, without a copy if possible. The text is valid until the next read.
  bool read_text(std::string_view& text);
  // Reads a string, of exactly `size` bytes if that is given, and passes it to `take` in pieces of any length. Only a compressed string
  // is ever in memory as a whole.
  bool read_string_in_pieces(std::optional<uint64_t> size, const std::function<void(std::string_view)>& take);
  // Reads two strings without copies if both lie in the buffer, whole and not encoded; they are valid until the next
  // read. Otherwise returns false and reads nothing.
  bool read_texts_in_place(std::string_view& first, std::string_view& second);
  // A borrowed value is valid until the next read.
  enum class Lifetime : uint8_t { own, borrowed };
  bool read_string_value(std::optional<Value>& value, Lifetime lifetime = Lifetime::own);
  // Consumes `bytes`, which must be few, if they come next. The end of the input is not an error here.
  bool skip_if_next(std::string_view bytes);
  bool skip_string() { return read_string(scratch_); }

  // A check of a file needs no whole values. After this call, collections are validated and dropped in parts of about
  // `bytes`, and read_element(), read_string_in_pieces() and read_string_value() pass over longer strings. 0 keeps all.
  void keep_at_most(uint64_t bytes) { max_kept_bytes_ = bytes; }
  // Readers call this before they add to a collection. It replaces one that has become too large with an empty one.
  template <class Collection>
  void drop_if_large(std::unique_ptr<Collection>& collection) {
    if (max_kept_bytes_ == 0 || !is_too_large(collection->memory_bytes())) return;
    dropped_bytes_ += collection->memory_bytes();
    collection = std::make_unique<Collection>();
  }
  // The same as read_text(), for a text whose contents cannot be invalid. A short one stands in for one that is dropped.
  bool read_element(std::string_view& text);
  bool has_dropped() const { return dropped_bytes_ != 0; }
  uint64_t take_dropped_bytes() { return std::exchange(dropped_bytes_, 0); }

  // Sets a callback for about each kReadBufferBytes, in the middle of long values too. Its error ends the reading.
  void on_refill(std::function<Result<>()> callback) { on_refill_ = std::move(callback); }

  // Sets a callback that is asked before a long string takes `bytes`, and after about each kReadBufferBytes of shorter ones.
  // If it returns false, the reading ends.
  void ask_for_memory(std::function<bool(size_t bytes)> callback) { may_allocate_ = std::move(callback); }

  // Latches an error that names offset() and `what` is wrong there. Returns false.
  bool corrupt(std::string_view what);
  bool failed(Error error);  // latches the error as it is

  // Records a fault that the data itself reveals and the reader corrected. `what` follows "the value of key x: ".
  void note_correction(std::string what) { correction_ += (correction_.empty() ? "" : "; ") + std::move(what); }
  bool corrected() const { return !correction_.empty(); }
  std::string take_correction() { return std::exchange(correction_, {}); }

  // Takes a listpack that was read. Returns one without a block if it is invalid.
  Listpack load_listpack(std::string_view block);
  // Returns whether a listpack had the form that only a few servers read.
  bool had_rare_form() const { return rare_form_; }

  // Keeps the names of fields that later hashes refer to by an id. Returns null if there are none.
  void keep_hash_template(uint64_t id, std::vector<std::string> names) { hash_templates_[id] = std::move(names); }
  const std::vector<std::string>* hash_template(uint64_t id) const {
    const auto found = hash_templates_.find(id);
    return found == hash_templates_.end() ? nullptr : &found->second;
  }

  bool ok() const { return !error_; }
  const Error& error() const { return *error_; }  // after a read returned false
  uint64_t offset() const { return base_offset_ + position_; }
  uint64_t checksum();  // of all bytes read so far

 private:
  struct Length {
    uint64_t value = 0;  // a length, or the encoding if `encoded`
    bool encoded = false;
  };
  bool read_length_or_encoding(Length& length);
  bool read_encoded_integer(uint64_t encoding, int64_t& number);
  bool read_string_of(const Length& length, std::string& text);
  // Reads into a std::string, or an empty MutableText.
  template <class Text>
  bool read_raw(uint64_t length, Text& text);
  enum class IfLarge : uint8_t { keep, drop };  // A dropped string leaves `text` empty.
  bool read_lzf(std::string& text, IfLarge if_large = IfLarge::keep);
  bool read_text_of(const Length& length, std::string_view& text);
  bool read_pieces(uint64_t length, const std::function<void(std::string_view)>& take);
  bool is_too_large(uint64_t bytes) const { return max_kept_bytes_ != 0 && bytes > max_kept_bytes_; }
  bool may_take(size_t bytes);
  bool drop_raw(uint64_t length);
  bool drop_lzf(uint64_t packed, uint64_t full);
  // Reads more input behind the bytes that are still unread. Returns false at its end, or after an error.
  bool read_more();
  bool refill();  // the same, but the end is an error

  ByteSource& source_;
  const bool checksum_;
  std::string buffer_;
  size_t position_ = 0;       // next byte to read in buffer_
  size_t size_ = 0;           // bytes valid in buffer_
  size_t summed_ = 0;         // bytes of buffer_ that crc_ covers
  uint64_t base_offset_ = 0;  // file offset of buffer_[0]
  uint64_t crc_ = 0;
  std::function<Result<>()> on_refill_;
  std::function<bool(size_t)> may_allocate_;
  size_t unasked_ = 0;
  std::string compressed_;
  std::string scratch_;
  std::string correction_;
  bool rare_form_ = false;
  uint64_t max_kept_bytes_ = 0, dropped_bytes_ = 0;
  std::map<uint64_t, std::vector<std::string>> hash_templates_;
  std::optional<Error> error_;
};

}  // namespace holdfast::node
