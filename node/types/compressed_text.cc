#include "node/types/compressed_text.h"

#include <zdict.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <new>
#include <utility>

#include "common/base/assert.h"

namespace holdfast::node {

namespace {

constexpr int kZstdLevel = 3;
constexpr size_t kDictionaryBytes = 32 * 1024;

// By their number; the first stays null.
constinit std::array<std::atomic<const ZSTD_DDict*>, TextCompressor::kMaxDictionaries + 1> dictionaries{};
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
  if (published() == kMaxDictionaries) return false;
  const ZSTD_DDict* digested = allocated(ZSTD_createDDict(dictionary_.data(), dictionary_.size()));
  number_ = static_cast<uint8_t>(++dictionary_count);
  dictionaries[number_].store(digested, std::memory_order_release);
  return true;
}

size_t TextCompressor::published() { return dictionary_count.load(); }

// --- Training ---

void TextSamples::add(std::string_view text) {
  constexpr size_t kLongest = 4096;  // behind that, a string is its own dictionary
  bytes_ += texts_.emplace_back(text.substr(0, kLongest)).size();
  if (bytes_ < kMaxBytes) return;
  stride_ *= 2;
  bytes_ = 0;
  for (size_t i = 0; 2 * i < texts_.size(); ++i) {
    texts_[i].swap(texts_[2 * i]);
    bytes_ += texts_[i].size();
  }
  texts_.resize((texts_.size() + 1) / 2);
}

double TextSamples::joint_ratio() const {
  constexpr size_t kJoinedBytes = 64 * 1024;
  std::string joined;
  for (size_t i = 0; i < texts_.size(); i += 1 + bytes_ / kJoinedBytes) joined += texts_[i];
  TextCompressor plain;
  return static_cast<double>(plain.compress(joined, joined.size()).value_or(joined).size()) /
         static_cast<double>(joined.size());
}

std::unique_ptr<TextCompressor> TextSamples::train(const std::string& present) const {
  constexpr size_t kLeftOut = 8;  // one in so many
  std::string seen;
  std::vector<size_t> sizes;
  for (size_t i = 0; i < texts_.size(); ++i) {
    if (i % kLeftOut == 0) continue;
    seen += texts_[i];
    sizes.push_back(texts_[i].size());
  }
  std::string dictionary(std::clamp<size_t>(seen.size() / 8, 1024, kDictionaryBytes), '\0');
  const size_t size = ZDICT_trainFromBuffer(dictionary.data(), dictionary.size(), seen.data(), sizes.data(),
                                            static_cast<unsigned>(sizes.size()));
  if (ZDICT_isError(size) != 0) return nullptr;
  dictionary.resize(size);

  const auto bytes_with = [&](TextCompressor& compressor) {
    size_t sum = 0;
    for (size_t i = 0; i < texts_.size(); i += kLeftOut) {
      sum += compressor.compress(texts_[i], texts_[i].size()).value_or(texts_[i]).size();
    }
    return sum;
  };
  auto candidate = std::make_unique<TextCompressor>(std::move(dictionary));
  TextCompressor rival(present);
  if (10 * bytes_with(*candidate) > 9 * bytes_with(rival)) return nullptr;
  return candidate;
}

}  // namespace holdfast::node
