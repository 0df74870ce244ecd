// The place where an archive is kept: a directory, or a remote that rclone reaches. Every call blocks until it is done.
#pragma once

#include <atomic>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/archive/file_names.h"
#include "common/base/result.h"
#include "common/time/clock.h"

namespace holdfast::archive {

struct StoreSettings {
  std::string location;                          // a directory, or "remote:path"
  std::string rclone_config{};                   // "": rclone's default
  Seconds patience{120};                         // rclone is killed once it has made no progress for this long
  const std::atomic<bool>* cancelled = nullptr;  // another thread may set it to end a call early
};

// Returns whether the location is one of rclone's. As in rclone, that is so if a colon comes before any slash.
bool is_remote(std::string_view location);

// All paths are relative to the archive, and to the local directory.
class Store {
 public:
  virtual ~Store() = default;

  // Lists the files in the periods' directories. A location that does not exist yet has none.
  virtual Result<std::vector<StoredFile>> list() = 0;
  // Makes the files readable, if necessary by copying them into `scratch`, and returns the directory that has them.
  // A file that the store does not have is left out.
  virtual Result<std::string> fetch(std::span<const std::string> paths, const std::string& scratch) = 0;
  virtual bool downloads() const { return false; }  // whether fetch() copies the files
  // Stores the files durably. Repeating it is safe, and it never replaces a file by a different one.
  virtual Result<> upload(const std::string& directory, std::span<const std::string> paths) = 0;
  // Deletes the files, and the directories that they leave empty.
  virtual Result<> remove(std::span<const std::string> paths) = 0;
};

std::unique_ptr<Store> open_store(const StoreSettings& settings);

}  // namespace holdfast::archive
