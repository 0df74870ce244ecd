// Strings that are kept compressed: one byte with the number of a dictionary (0: none), then a frame of zstd.
//
// Dictionaries belong to the process and stay until it ends, so a compressed string can be copied, moved and freed as any
// bytes, on any thread. Such strings are only made here: none comes from a file or a client.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

struct ZSTD_CCtx_s;
struct ZSTD_CDict_s;

namespace holdfast::node {

// Returns the length of the original.
size_t decompressed_size(std::string_view compressed);
// Writes the original to `to`, which must have its length.
void decompress(std::string_view compressed, std::span<char> to);

// Compresses with one dictionary, or without. One thread at a time.
class TextCompressor {
 public:
  static constexpr size_t kMaxDictionaries = 63;  // of the process

  explicit TextCompressor(std::string dictionary = {});
  // Returns a compressor with a dictionary that is published already. Requires a number from 1 to published(). Any thread.
  static std::unique_ptr<TextCompressor> numbered(size_t number);

  // Returns the compressed string, valid until the next call, or nothing if it takes more than `most` bytes. Requires
  // publish(), unless the result is only measured.
  std::optional<std::string_view> compress(std::string_view text, size_t most);
  // Gives the dictionary its number. Returns false if the process has too many. Executor thread only.
  bool publish();
  const std::string& dictionary() const { return dictionary_; }
  static size_t published();

 private:
  struct Free {
    void operator()(ZSTD_CCtx_s* context) const;
    void operator()(ZSTD_CDict_s* dictionary) const;
  };

  std::string dictionary_;
  uint8_t number_ = 0;
  std::unique_ptr<ZSTD_CDict_s, Free> digested_;
  std::unique_ptr<ZSTD_CCtx_s, Free> context_;
  std::vector<char> output_;
};

// Strings from which a dictionary is made: up to 2 MB, evenly spread over all that are offered.
class TextSamples {
 public:
  // Counts a string that is offered. Returns whether to add() it.
  bool wants_next() { return offered_++ % stride_ == 0; }
  void add(std::string_view text);
  bool enough() const { return texts_.size() >= kFewest; }
  // Returns no less than their memory: the allocator rounds each up by a quarter at most.
  size_t memory_bytes() const { return bytes_ + bytes_ / 4 + texts_.capacity() * sizeof(std::string); }

  // Returns to what part some of them shrink if they are compressed as one: about what a dictionary can reach. Takes less than a
  // millisecond. Requires enough().
  double joint_ratio() const;
  // Returns a compressor that makes the samples clearly smaller than the dictionary `present` does, or null. It has a new
  // dictionary only if that is a tenth better than the published ones as well, because their number is limited. Takes
  // some tenths of a second. Requires enough(). Any thread.
  std::unique_ptr<TextCompressor> train(const std::string& present) const;

 private:
  static constexpr size_t kFewest = 100, kMaxBytes = size_t{2} << 20;
  static constexpr size_t kHeldOut = 8;  // one sample in so many is used to compare dictionaries, not to train them

  // Returns the size of every `step`th sample after compression.
  size_t compressed_bytes(TextCompressor& compressor, size_t step = kHeldOut) const;
  // Both return null if there is none.
  std::unique_ptr<TextCompressor> best_published() const;
  std::unique_ptr<TextCompressor> newly_trained() const;

  std::vector<std::string> texts_;
  size_t bytes_ = 0;
  size_t offered_ = 0, stride_ = 1;
};

}  // namespace holdfast::node
