// Writes the primitives of the RDB format: bytes, lengths, strings and the running checksum.
//
// Buffers its output, and latches the first error of the sink. After an error the put functions do nothing, so callers
// check status() once per entry. One thread.
#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/primitives/rdb_output.h"
#include "node/formats/primitives/short_lzf.h"

namespace holdfast::node {

class RdbEncoder final : public RdbOutput {
 public:
  struct Options {
    bool compression = true;  // rdbcompression: LZF for strings that it makes shorter
    bool checksum = true;     // rdbchecksum; if off, the footer is zero
    bool short_lzf = true;    // short strings by ShortLzf; else by liblzf, to the same bytes as Redis's
  };

  RdbEncoder(ByteSink& sink, Options options);

  // Keeps `bytes` at no less than the memory of the buffers for long strings, so that another thread can read it.
  void report_buffers_to(std::atomic<size_t>* bytes) { reported_bytes_ = bytes; }

  // A short key and its value take up to seven calls, most of them for a single byte.
  void put_bytes(std::string_view bytes) override {
    if (bytes.size() > kBufferBytes - buffered_) [[unlikely]]
      return put_after_flush(bytes);
    char* const to = buffer_.get() + buffered_;
    buffered_ += bytes.size();
    bytes.copy(to, bytes.size());
  }
  void put_string(std::string_view text) override;
  void begin_string(uint64_t size) override;
  // Outside a string, this is the same as put_bytes().
  void put_string_piece(std::string_view piece) override;
  // Writes the checksum of everything so far as the footer, then hands everything to the sink.
  void put_checksum();

  Result<> flush();
  const Result<>& status() const { return status_; }
  uint64_t bytes_put() const { return flushed_ + buffered_; }

 private:
  static constexpr size_t kBufferBytes = 64 * 1024;

  void put_after_flush(std::string_view bytes);
  bool worth_compressing(size_t bytes);
  bool put_lzf(std::string_view text);
  std::string_view compress(std::string_view text);
  void hand_over(std::string_view bytes);
  void report_buffers(size_t joined_bytes);

  ByteSink& sink_;
  const Options options_;
  const std::unique_ptr<char[]> buffer_ = std::make_unique_for_overwrite<char[]>(kBufferBytes);
  size_t buffered_ = 0;
  std::string pieces_;  // The pieces of a string are joined here, so that it can be compressed.
  uint64_t missing_bytes_ = 0;
  ShortLzf short_lzf_;
  std::unique_ptr<char[]> compressed_;  // scratch of LZF for long strings, not touched beyond its results; only grows
  size_t compressed_room_ = 0;
  std::atomic<size_t>* reported_bytes_ = nullptr;
  unsigned vain_ = 0;  // consecutive short strings that LZF could not make shorter
  uint64_t flushed_ = 0;
  uint64_t crc_ = 0;
  Result<> status_;
};

}  // namespace holdfast::node
