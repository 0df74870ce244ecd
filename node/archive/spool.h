// The local directory in which the archiver completes its files, and in which they wait for their upload.
//
// A file gets its name only when it is complete and synced. A segment counts once the saved Recording includes it, and only
// then may it be uploaded. Otherwise a restart could write a second segment with the same number.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/archive/checksum.h"
#include "common/archive/segment_file.h"
#include "common/fs/file_system.h"
#include "node/archive/recording.h"

namespace holdfast::node {

struct SpooledFile {
  archive::StoredFile file;
  archive::PeriodName period;
  std::optional<archive::Second> end;  // of a segment
  bool later_base = false;             // No segment has to wait for the upload of such a base.
};

class Spool {
 public:
  using OnFile = std::function<void(const SpooledFile&)>;

  Spool(FileSystem& fs, std::string directory, OnFile on_file);

  // Locks the directory, and reports the files that still wait, in the order in which to upload them.
  Result<> open();
  const std::optional<Recording>& recording() const { return recording_; }  // the saved one

  // Returns how many bytes the spool may hold, given its disk. It takes at most half of the room that it finds, because a
  // node on the same disk needs room to rewrite its AOF.
  uint64_t room() const;

  Result<> add_to_segment(std::string_view bytes);
  // `after` includes the segment.
  Result<> complete_segment(const archive::SegmentName& name, std::span<const archive::IndexEntry> index,
                            const Recording& after);
  void discard_segment();

  Result<> add_to_base(std::string_view bytes);
  Result<int64_t> complete_base(const archive::PeriodName& period, archive::BaseName name);  // returns its size
  void discard_base();

 private:
  struct Unfinished {
    std::string path;
    std::unique_ptr<File> file{};
    uint64_t size = 0, unsynced = 0;
  };

  Result<> report_waiting_files();
  Result<> create(Unfinished& unfinished);
  Result<archive::StoredFile> complete(Unfinished& unfinished, const archive::PeriodName& period,
                                       const std::string& name);
  void discard(Unfinished& unfinished);

  FileSystem& fs_;
  const std::string directory_;
  const OnFile on_file_;
  std::unique_ptr<File> lock_;
  std::optional<Recording> recording_;
  Unfinished segment_, base_;
  std::optional<archive::SegmentWriter> segment_writer_;
  std::optional<archive::Checksum> base_checksum_;
};

}  // namespace holdfast::node
