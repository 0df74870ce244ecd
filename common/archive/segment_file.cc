#include "common/archive/segment_file.h"

#include <fmt/format.h>
#include <zstd.h>

#include <algorithm>

#include "common/base/first_error.h"
#include "common/base/text.h"

namespace holdfast::archive {

namespace {

constexpr int kCompressionLevel = 1;
constexpr size_t kChunkBytes = size_t{256} << 10;
constexpr size_t kLongestIndex = size_t{16} << 20;

std::string little_endian(size_t value) {
  std::string bytes;
  for (int shift = 0; shift < 32; shift += 8) bytes += static_cast<char>(value >> shift);
  return bytes;
}

std::string index_heading(SegmentName name) {
  name.checksum = 0;
  return fmt::format("holdfast-segment {}\n{}\n", kFormatVersion, text_of(name));
}

Result<std::string> read_exactly(File& file, uint64_t offset, size_t length) {
  std::string bytes(length, '\0');
  for (size_t done = 0; done < length;) {
    const auto count = file.read_at(offset + done, std::span(bytes).subspan(done));
    if (!count) return std::unexpected(count.error());
    if (*count == 0) return fail("it ends too early");
    done += *count;
  }
  return bytes;
}

// The index ends with its own length, so that it can be found from the end of the file.
Result<std::string> read_index_text(File& file) {
  const auto size = file.size();
  if (!size) return std::unexpected(size.error());
  if (*size < 4) return fail("it has no index");
  const auto tail = read_exactly(file, *size - 4, 4);
  if (!tail) return tail;
  size_t length = 0;
  for (size_t i = 0; i < 4; ++i) length |= size_t{static_cast<unsigned char>((*tail)[i])} << (8 * i);
  if (length > kLongestIndex || length + 4 > *size) return fail("it has no index");
  return read_exactly(file, *size - 4 - length, length);
}

}  // namespace

SegmentWriter::SegmentWriter(File& file)
    : file_(file), compressor_(ZSTD_createCCtx(), ZSTD_freeCCtx), buffer_(ZSTD_CStreamOutSize(), '\0') {
  ZSTD_CCtx_setParameter(compressor_.get(), ZSTD_c_compressionLevel, kCompressionLevel);
}

Result<> SegmentWriter::add(std::string_view bytes) { return compress(bytes, false); }

Result<> SegmentWriter::compress(std::string_view bytes, bool last) {
  ZSTD_inBuffer input{bytes.data(), bytes.size(), 0};
  for (;;) {
    ZSTD_outBuffer output{buffer_.data(), buffer_.size(), 0};
    const size_t left = ZSTD_compressStream2(compressor_.get(), &output, &input, last ? ZSTD_e_end : ZSTD_e_continue);
    if (ZSTD_isError(left) != 0) return fail("Cannot compress a segment: {}", ZSTD_getErrorName(left));
    if (auto written = write({buffer_.data(), output.pos}); !written) return written;
    if (last ? left == 0 : input.pos == input.size) return {};
  }
}

Result<> SegmentWriter::write(std::string_view bytes) {
  if (bytes.empty()) return {};
  checksum_.add(bytes);
  return file_.append(bytes);
}

Result<SegmentName> SegmentWriter::finish(SegmentName name, std::span<const IndexEntry> index) {
  std::string text = index_heading(name);
  for (const IndexEntry& entry : index) text += fmt::format("{} {}\n", entry.time, entry.offset);
  const auto written = first_error(compress({}, true), [&] {
    return write(little_endian(ZSTD_MAGIC_SKIPPABLE_START) + little_endian(text.size() + 4) + text +
                 little_endian(text.size()));
  });
  if (!written) return std::unexpected(written.error());
  name.checksum = checksum_.value();
  return name;
}

Result<> read_checked(File& file, uint64_t checksum, const ByteConsumer& consume) {
  Checksum actual;
  std::string buffer(kChunkBytes, '\0');
  for (uint64_t offset = 0;;) {
    const auto count = file.read_at(offset, buffer);
    if (!count) return std::unexpected(count.error());
    if (*count == 0) break;
    actual.add({buffer.data(), *count});
    if (auto consumed = consume({buffer.data(), *count}); !consumed) return consumed;
    offset += *count;
  }
  if (actual.value() != checksum) return fail("its checksum is wrong, so it is damaged or incomplete");
  return {};
}

Result<std::vector<IndexEntry>> read_index(File& file, const SegmentName& name) {
  const auto checked = read_checked(file, name.checksum, [](std::string_view) { return Result<>(); });
  if (!checked) return std::unexpected(checked.error());
  const auto text = read_index_text(file);
  if (!text) return std::unexpected(text.error());
  const std::string heading = index_heading(name);
  if (!text->starts_with(heading)) return fail("it was written under another name");
  std::vector<IndexEntry> index;
  for (const std::string_view line : split(std::string_view(*text).substr(heading.size()), '\n')) {
    if (line.empty()) continue;
    const auto words = split(line, ' ');
    const auto time = parse_int64(words.front()), offset = parse_int64(words.back());
    if (!time || !offset || *offset < name.from || *offset > name.to) return fail("its index is malformed");
    index.push_back({*time, *offset});
  }
  return index;
}

Result<> read_stream(File& file, const SegmentName& name, int64_t from, int64_t to, const ByteConsumer& consume) {
  const std::unique_ptr<ZSTD_DCtx, decltype(&ZSTD_freeDCtx)> decompressor(ZSTD_createDCtx(), ZSTD_freeDCtx);
  std::string stored(kChunkBytes, '\0'), plain(kChunkBytes, '\0');
  ZSTD_inBuffer input{stored.data(), 0, 0};
  uint64_t file_offset = 0;
  for (int64_t at = name.from; at < to;) {
    if (input.pos == input.size) {
      const auto count = file.read_at(file_offset, stored);
      if (!count) return std::unexpected(count.error());
      input = {stored.data(), *count, 0};
      file_offset += *count;
    }
    ZSTD_outBuffer output{plain.data(), plain.size(), 0};
    const size_t status = ZSTD_decompressStream(decompressor.get(), &output, &input);
    if (ZSTD_isError(status) != 0) return fail("it cannot be decompressed: {}", ZSTD_getErrorName(status));
    if (input.size == 0 && output.pos == 0) return fail("it has fewer bytes than its name says");
    const int64_t first = std::max(at, from), end = std::min(at + static_cast<int64_t>(output.pos), to);
    if (first < end) {
      const auto part =
          std::string_view(plain).substr(static_cast<size_t>(first - at), static_cast<size_t>(end - first));
      if (auto consumed = consume(part); !consumed) return consumed;
    }
    at += static_cast<int64_t>(output.pos);
  }
  return {};
}

}  // namespace holdfast::archive
