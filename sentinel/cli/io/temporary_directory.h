// A private directory that is removed with all its files.
#pragma once

#include <string>
#include <string_view>
#include <utility>

#include "common/base/result.h"

namespace holdfast::sentinel::cli {

class TemporaryDirectory {
 public:
  static Result<TemporaryDirectory> create_in(const std::string& parent);
  // Creates it in TMPDIR. Without that variable it prefers a disk, because a tmpfs may be small and takes memory.
  // `last_resort` is for a container whose other directories are read-only, and may be "".
  static Result<TemporaryDirectory> create(const std::string& last_resort);

  TemporaryDirectory(TemporaryDirectory&& other) noexcept : path_(std::exchange(other.path_, "")) {}
  TemporaryDirectory& operator=(TemporaryDirectory&&) = delete;
  ~TemporaryDirectory();

  const std::string& path() const { return path_; }  // It is absolute.
  Result<std::string> subdirectory(std::string_view name) const;

  // Returns whether a full disk is the likely cause of this error in the directory.
  bool explains(const Error& error) const;

 private:
  explicit TemporaryDirectory(std::string path) : path_(std::move(path)) {}

  std::string path_;
};

}  // namespace holdfast::sentinel::cli
