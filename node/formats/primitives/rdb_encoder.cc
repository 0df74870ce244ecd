#include "node/formats/primitives/rdb_encoder.h"

#include <lzf.h>

#include <algorithm>
#include <limits>
#include <utility>

#include "common/base/text.h"
#include "common/memory/allocation.h"
#include "node/formats/primitives/crc64.h"
#include "node/formats/primitives/rdb_format.h"

namespace holdfast::node {

namespace {
constexpr size_t kShort = ShortLzf::kMaxBytes;
}  // namespace

RdbEncoder::RdbEncoder(ByteSink& sink, Options options) : sink_(sink), options_(options) {}

[[gnu::noinline]] void RdbEncoder::put_after_flush(std::string_view bytes) {
  (void)flush();
  if (bytes.size() >= kBufferBytes) return hand_over(bytes);  // It is not worth a copy.
  buffered_ = bytes.copy(buffer_.get(), bytes.size());
}

void RdbEncoder::put_string(std::string_view text) {
  if (text.size() <= rdb::kMaxIntegerText) {
    const auto number = parse_int64(text);
    if (number && *number >= std::numeric_limits<int32_t>::min() && *number <= std::numeric_limits<int32_t>::max()) {
      put_encoded_integer(static_cast<int32_t>(*number));
      return;
    }
  }
  if (options_.compression && text.size() > rdb::kMinLzfBytes && worth_compressing(text.size())) {
    const bool shorter = put_lzf(text);
    if (shorter || text.size() <= kShort) vain_ = shorter ? 0 : vain_ + 1;
    if (shorter) return;
  }
  put_length(text.size());
  put_bytes(text);
}

void RdbEncoder::begin_string(uint64_t size) {
  constexpr uint64_t kMaxJoinedBytes = 16 * 1024 * 1024;  // A longer string is written uncompressed, as it arrives.
  if (size == 0 || size > kMaxJoinedBytes) return put_length(size);
  missing_bytes_ = size;
}

void RdbEncoder::put_string_piece(std::string_view piece) {
  if (missing_bytes_ == 0) return put_bytes(piece);
  missing_bytes_ -= piece.size();
  if (pieces_.empty()) {
    if (missing_bytes_ == 0) return put_string(piece);
    report_buffers(piece.size() + missing_bytes_);
    pieces_.reserve(piece.size() + missing_bytes_);
  }
  pieces_ += piece;
  if (missing_bytes_ > 0) return;
  put_string(pieces_);
  std::string().swap(pieces_);
  report_buffers(0);
}

// Call it before a buffer is allocated, and after one is freed. `joined_bytes` are about to be reserved for the pieces.
void RdbEncoder::report_buffers(size_t joined_bytes) {
  if (reported_bytes_ == nullptr) return;
  *reported_bytes_ = allocation_size(std::max(joined_bytes, pieces_.capacity()) + 1) + compressed_room_;
}

// Trying LZF costs more than all other work on a short string, so only a few are tried while none gets shorter.
bool RdbEncoder::worth_compressing(size_t bytes) {
  constexpr unsigned kPatience = 64, kOneIn = 16;
  if (bytes > kShort || vain_ < kPatience) return true;
  return ++vain_ % kOneIn == 0;
}

bool RdbEncoder::put_lzf(std::string_view text) {
  const std::string_view packed =
      options_.short_lzf && text.size() <= kShort ? short_lzf_.compress(text) : compress(text);
  if (packed.empty() || packed.size() + rdb::kLzfGain > text.size()) return false;
  put_byte((rdb::kLengthEncoded << 6) | rdb::kEncodingLzf);
  put_length(packed.size());
  put_length(text.size());
  put_bytes(packed);
  return true;
}

// Returns an empty text if LZF would save too little.
std::string_view RdbEncoder::compress(std::string_view text) {
  if (text.size() > std::numeric_limits<unsigned>::max()) return {};
  const size_t room = text.size() - rdb::kLzfGain;
  if (compressed_room_ < room) {
    compressed_.reset();
    compressed_room_ = allocation_size(room);
    report_buffers(0);
    compressed_ = std::make_unique_for_overwrite<char[]>(compressed_room_);
  }
  return {compressed_.get(), lzf_compress(text.data(), static_cast<unsigned>(text.size()), compressed_.get(),
                                          static_cast<unsigned>(room))};
}

void RdbEncoder::put_checksum() {
  (void)flush();  // brings crc_ up to date
  const uint64_t footer = options_.checksum ? crc_ : 0;
  put_little_endian(footer, 8);
  (void)flush();
}

Result<> RdbEncoder::flush() {
  hand_over({buffer_.get(), std::exchange(buffered_, 0)});
  return status_;
}

void RdbEncoder::hand_over(std::string_view bytes) {
  if (!status_ || bytes.empty()) return;
  if (options_.checksum) crc_ = crc64(crc_, bytes);
  status_ = sink_.write(bytes);
  flushed_ += bytes.size();
}

}  // namespace holdfast::node
