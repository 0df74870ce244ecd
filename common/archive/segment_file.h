// Writes and reads a segment: a zstd frame with the stream's bytes, and a skippable frame with the index.
// docs/formats/archive.md describes the format.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/archive/catalog.h"
#include "common/archive/checksum.h"
#include "common/base/result.h"
#include "common/fs/file_system.h"

struct ZSTD_CCtx_s;

namespace holdfast::archive {

class SegmentWriter {
 public:
  explicit SegmentWriter(File& file);

  Result<> add(std::string_view bytes);
  // Completes the file without syncing it, and returns the name with its checksum.
  Result<SegmentName> finish(SegmentName name, std::span<const IndexEntry> index);

 private:
  Result<> compress(std::string_view bytes, bool last);
  Result<> write(std::string_view bytes);

  File& file_;
  std::unique_ptr<ZSTD_CCtx_s, size_t (*)(ZSTD_CCtx_s*)> compressor_;
  std::string buffer_;
  Checksum checksum_;
};

using ByteConsumer = std::function<Result<>(std::string_view bytes)>;

// Reads a base or a segment as it is stored, and then fails unless it has that checksum.
Result<> read_checked(File& file, uint64_t checksum, const ByteConsumer& consume);

// Checks a segment against its name, and returns its index.
Result<std::vector<IndexEntry>> read_index(File& file, const SegmentName& name);
// Decompresses the bytes of a checked segment, from the offset `from` up to `to`.
Result<> read_stream(File& file, const SegmentName& name, int64_t from, int64_t to, const ByteConsumer& consume);

}  // namespace holdfast::archive
