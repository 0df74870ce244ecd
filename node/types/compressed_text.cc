#include "node/types/compressed_text.h"

#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <new>
#include <numeric>
#include <utility>

#include "common/base/assert.h"

namespace holdfast::node {

namespace {

constexpr int kZstdLevel = 3;
constexpr size_t kDictionaryBytes = 32 * 1024;

// By their number; the first stays null.
constinit std::array<std::atomic<const ZSTD_DDict*>, TextCompressor::kMostDictionaries + 1> dictionaries{};
constinit std::atomic<size_t> dictionary_count{0};

template <class Made>
Made* allocated(Made* made) {
  if (made == nullptr) throw std::bad_alloc();
  return made;
}

}  // namespace

size_t decompressed_size(std::string_view compressed) {
  return ZSTD_getFrameContentSize(compressed.data() + 1, compressed.size() - 1);
}

void decompress(std::string_view compressed, std::span<char> to) {
  static thread_local const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> context(allocated(ZSTD_createDCtx()),
                                                                                         ZSTD_freeDCtx);
  const ZSTD_DDict* dictionary = dictionaries[static_cast<uint8_t>(compressed[0])].load(std::memory_order_acquire);
  const size_t written = ZSTD_decompress_usingDDict(context.get(), to.data(), to.size(), compressed.data() + 1,
                                                    compressed.size() - 1, dictionary);
  HOLDFAST_ASSERT(written == to.size());
}

// --- Compressing ---

void TextCompressor::Free::operator()(ZSTD_CCtx_s* context) const { ZSTD_freeCCtx(context); }
void TextCompressor::Free::operator()(ZSTD_CDict_s* dictionary) const { ZSTD_freeCDict(dictionary); }

TextCompressor::TextCompressor(std::string dictionary)
    : dictionary_(std::move(dictionary)), context_(allocated(ZSTD_createCCtx())) {
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_compressionLevel, kZstdLevel);
  ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_dictIDFlag, 0);
  if (dictionary_.empty()) return;
  digested_.reset(allocated(ZSTD_createCDict(dictionary_.data(), dictionary_.size(), kZstdLevel)));
  ZSTD_CCtx_refCDict(context_.get(), digested_.get());
}

std::optional<std::string_view> TextCompressor::compress(std::string_view text, size_t most) {
  output_.resize(std::max(output_.size(), 1 + ZSTD_compressBound(text.size())));
  output_[0] = static_cast<char>(number_);
  const size_t frame = ZSTD_compress2(context_.get(), &output_[1], output_.size() - 1, text.data(), text.size());
  if (ZSTD_isError(frame) != 0 || 1 + frame > most) return std::nullopt;
  return std::string_view(output_.data(), 1 + frame);
}

bool TextCompressor::publish() {
  if (dictionary_.empty() || number_ != 0) return true;
  if (published() == kMostDictionaries) return false;
  const ZSTD_DDict* digested = allocated(ZSTD_createDDict(dictionary_.data(), dictionary_.size()));
  number_ = static_cast<uint8_t>(++dictionary_count);
  dictionaries[number_].store(digested, std::memory_order_release);
  return true;
}

size_t TextCompressor::published() { return dictionary_count.load(); }

// --- Training ---

void TextSamples::add(std::string_view text) {
  constexpr size_t kLongest = 4096;  // behind that, a string is its own dictionary
  text = text.substr(0, kLongest);
  bytes_ += text;
  sizes_.push_back(text.size());
}

std::unique_ptr<TextCompressor> TextSamples::train(const std::string& present) const {
  const size_t trained = sizes_.size() - sizes_.size() / 8;
  const size_t trained_bytes = std::reduce(sizes_.begin(), sizes_.begin() + static_cast<ptrdiff_t>(trained));
  std::string dictionary(std::clamp<size_t>(trained_bytes / 8, 1024, kDictionaryBytes), '\0');
  const size_t size = ZDICT_trainFromBuffer(dictionary.data(), dictionary.size(), bytes_.data(), sizes_.data(),
                                            static_cast<unsigned>(trained));
  if (ZDICT_isError(size) != 0) return nullptr;
  dictionary.resize(size);

  const auto bytes_with = [&](TextCompressor& compressor) {
    size_t sum = 0;
    for (size_t i = trained, at = trained_bytes; i < sizes_.size(); at += sizes_[i++]) {
      const std::string_view sample = std::string_view(bytes_).substr(at, sizes_[i]);
      sum += compressor.compress(sample, sample.size()).value_or(sample).size();
    }
    return sum;
  };
  auto candidate = std::make_unique<TextCompressor>(std::move(dictionary));
  TextCompressor rival(present);
  if (10 * bytes_with(*candidate) > 9 * bytes_with(rival)) return nullptr;
  return candidate;
}

}  // namespace holdfast::node
