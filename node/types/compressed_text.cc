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

struct PublishedDictionary {
  std::string bytes;  // to compress with it again
  const ZSTD_DDict* digested = nullptr;
};

// By their number; the first stays null.
constinit std::array<std::atomic<const PublishedDictionary*>, TextCompressor::kMaxDictionaries + 1> dictionaries{};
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
  const auto* dictionary = dictionaries[static_cast<uint8_t>(compressed[0])].load(std::memory_order_acquire);
  const size_t written =
      ZSTD_decompress_usingDDict(context.get(), to.data(), to.size(), compressed.data() + 1, compressed.size() - 1,
                                 dictionary == nullptr ? nullptr : dictionary->digested);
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

std::unique_ptr<TextCompressor> TextCompressor::numbered(size_t number) {
  auto compressor = std::make_unique<TextCompressor>(dictionaries[number].load(std::memory_order_acquire)->bytes);
  compressor->number_ = static_cast<uint8_t>(number);
  return compressor;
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
  number_ = static_cast<uint8_t>(published() + 1);
  dictionaries[number_].store(new PublishedDictionary{dictionary_, digested}, std::memory_order_release);
  dictionary_count.store(number_);  // last, because other threads may use every number up to it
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

size_t TextSamples::compressed_bytes(TextCompressor& compressor, size_t step) const {
  size_t sum = 0;
  for (size_t i = 0; i < texts_.size(); i += step) {
    sum += compressor.compress(texts_[i], texts_[i].size()).value_or(texts_[i]).size();
  }
  return sum;
}

std::unique_ptr<TextCompressor> TextSamples::best_published() const {
  constexpr size_t kTriedBytes = size_t{64} * 1024;  // at most, so that trying all takes less time than a training
  const size_t step = kHeldOut * (1 + bytes_ / kHeldOut / kTriedBytes);
  std::unique_ptr<TextCompressor> best;
  size_t least = SIZE_MAX;
  for (size_t number = 1; number <= TextCompressor::published(); ++number) {
    auto compressor = TextCompressor::numbered(number);
    if (const size_t bytes = compressed_bytes(*compressor, step); bytes < least) {
      least = bytes;
      best = std::move(compressor);
    }
  }
  return best;
}

std::unique_ptr<TextCompressor> TextSamples::newly_trained() const {
  if (TextCompressor::published() == TextCompressor::kMaxDictionaries) return nullptr;
  std::string seen;
  std::vector<size_t> sizes;
  for (size_t i = 0; i < texts_.size(); ++i) {
    if (i % kHeldOut == 0) continue;
    seen += texts_[i];
    sizes.push_back(texts_[i].size());
  }
  std::string dictionary(std::clamp<size_t>(seen.size() / 8, 1024, kDictionaryBytes), '\0');
  const size_t size = ZDICT_trainFromBuffer(dictionary.data(), dictionary.size(), seen.data(), sizes.data(),
                                            static_cast<unsigned>(sizes.size()));
  if (ZDICT_isError(size) != 0) return nullptr;
  dictionary.resize(size);
  return std::make_unique<TextCompressor>(std::move(dictionary));
}

std::unique_ptr<TextCompressor> TextSamples::train(const std::string& present) const {
  TextCompressor in_use(present);
  const size_t present_bytes = compressed_bytes(in_use);
  auto known = best_published();
  const size_t known_bytes = known == nullptr ? present_bytes : compressed_bytes(*known);
  auto fresh = newly_trained();
  if (fresh != nullptr && 10 * compressed_bytes(*fresh) <= 9 * std::min(present_bytes, known_bytes)) return fresh;
  // A change makes the next pass try every string again, which a tiny gain is not worth.
  if (20 * known_bytes > 19 * present_bytes) return nullptr;
  return known;
}

}  // namespace holdfast::node
