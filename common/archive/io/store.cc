#include "common/archive/io/store.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <set>
#include <utility>

#include "common/archive/io/rclone.h"
#include "common/base/first_error.h"
#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "common/fs/spare_room.h"

namespace holdfast::archive {

namespace {

std::set<std::string> directories_of(std::span<const std::string> paths) {
  std::set<std::string> directories;
  for (const std::string& path : paths) {
    if (path.contains('/')) directories.insert(directory_of(path));
  }
  return directories;
}

class DirectoryStore final : public Store {
 public:
  explicit DirectoryStore(std::string root) : root_(std::move(root)) {}

  Result<std::vector<StoredFile>> list() override {
    std::vector<StoredFile> files;
    const auto directories = names_in(root_);
    if (!directories) return std::unexpected(directories.error());
    for (const std::string& directory : *directories) {
      if (!parse_period_name(directory) && !is_later_format(directory)) continue;  // It may be lost+found.
      const auto names = names_in(join_path(root_, directory));
      if (!names) return std::unexpected(names.error());
      for (const std::string& name : *names) {
        const std::string path = join_path(directory, name);
        struct stat status{};
        if (::stat(join_path(root_, path).c_str(), &status) == 0) {
          files.push_back({path, static_cast<uint64_t>(status.st_size)});
        } else if (errno != ENOENT) {  // Retention may just have deleted it.
          return fail_errno(errno, join_path(root_, path));
        }
      }
    }
    return files;
  }

  Result<std::string> fetch(std::span<const std::string> /*paths*/, const std::string& /*scratch*/) override {
    return root_;
  }

  Result<> upload(const std::string& directory, std::span<const std::string> paths) override {
    for (const std::string& path : paths) {
      const std::string target = join_path(root_, path), temporary = target + ".tmp";

      auto stored = first_error(
          make_directories(directory_of(target)), [&] { return copy(join_path(directory, path), temporary); },
          [&] { return fs_.rename(temporary, target); }, [&] { return fs_.sync_directory(directory_of(target)); });
      if (!stored) {
        (void)fs_.remove(temporary);
        return stored;
      }
    }
    return {};
  }

  Result<> remove(std::span<const std::string> paths) override {
    for (const std::string& path : paths) {
      if (auto removed = fs_.remove(join_path(root_, path)); !removed && removed.error().code != ENOENT) return removed;
    }
    for (const std::string& directory : directories_of(paths)) ::rmdir(join_path(root_, directory).c_str());
    return {};
  }

 private:
  Result<std::vector<std::string>> names_in(const std::string& directory) {
    auto names = fs_.list(directory);
    if (!names && names.error().code == ENOENT) return {};
    return names;
  }

  Result<> make_directories(const std::string& path) {
    if (fs_.exists(path) || directory_of(path) == path) return {};
    return first_error(
        make_directories(directory_of(path)), [&] { return fs_.make_directory(path); },
        [&] { return fs_.sync_directory(directory_of(path)); });
  }

  Result<> copy(const std::string& from, const std::string& to) {
    const auto source = fs_.open(from, FileSystem::Mode::read);
    if (!source) return std::unexpected(source.error());
    // The directory may be on a member's disk.
    const auto space = fs_.space(directory_of(to));
    if (space && (*source)->size().value_or(0) > spare_bytes(*space))
      return fail("The disk of {} is nearly full", root_);
    const auto target = fs_.open(to, FileSystem::Mode::create);
    if (!target) return std::unexpected(target.error());
    std::string buffer(size_t{1} << 20, '\0');
    for (uint64_t offset = 0;;) {
      const auto count = (*source)->read_at(offset, buffer);
      if (!count) return std::unexpected(count.error());
      if (*count == 0) return (*target)->sync();
      if (auto written = (*target)->append({buffer.data(), *count}); !written) return written;
      offset += *count;
    }
  }

  const std::string root_;
  PosixFileSystem fs_;
};

// A file's name contains its checksum, so a file with the same name and another size is the remainder of an interrupted
// upload. That is why --size-only is enough, and why --immutable would do harm.
class RcloneStore final : public Store {
 public:
  explicit RcloneStore(StoreSettings settings) : settings_(std::move(settings)) {}

  Result<std::vector<StoredFile>> list() override {
    const auto text = run_rclone(
        settings_, {"lsf", "--recursive", "--max-depth=2", "--files-only", "--format=sp", "--", settings_.location});
    if (!text && text.error().code != ENOENT) return std::unexpected(text.error());
    std::vector<StoredFile> files;
    for (const std::string_view line : split(text ? std::string_view(*text) : "", '\n')) {
      const size_t separator = line.find(';');
      if (separator == std::string_view::npos) continue;
      files.push_back({std::string(line.substr(separator + 1)), parse_uint64(line.substr(0, separator)).value_or(0)});
    }
    return files;
  }

  bool downloads() const override { return true; }

  Result<std::string> fetch(std::span<const std::string> paths, const std::string& scratch) override {
    const auto copied =
        run_on(paths, {"copy", "--transfers=16", "--checkers=16", "--", settings_.location, local(scratch)});
    if (!copied) return std::unexpected(copied.error());
    return scratch;
  }

  Result<> upload(const std::string& directory, std::span<const std::string> paths) override {
    // rclone would otherwise try to create the bucket. Keys for one bucket may not do that, and it would hide a mistyped name.
    return run_on(paths, {"copy", "--s3-no-check-bucket", "--size-only", "--check-first", "--order-by=name",
                          "--transfers=1", "--", local(directory), settings_.location});
  }

  Result<> remove(std::span<const std::string> paths) override {
    // On Backblaze B2, rclone would otherwise only hide the files, and their data would stay for ever.
    if (auto deleted = run_on(paths, {"delete", "--b2-hard-delete", "--", settings_.location}); !deleted)
      return deleted;
    for (const std::string& directory : directories_of(paths)) {
      const bool at_root = settings_.location.ends_with(':');
      // This fails if the directory still has files.
      (void)run_rclone(
          settings_,
          {"rmdir", "--", at_root ? settings_.location + directory : join_path(settings_.location, directory)});
    }
    return {};
  }

 private:
  static std::string local(const std::string& directory) { return is_remote(directory) ? "./" + directory : directory; }

  Result<> run_on(std::span<const std::string> paths, std::vector<std::string> arguments) {
    if (paths.empty()) return {};
    std::string input;
    for (const std::string& path : paths) input += path + '\n';
    arguments.insert(arguments.begin() + 1, {"--files-from-raw=-", "--no-traverse"});
    if (const auto output = run_rclone(settings_, arguments, input); !output) return std::unexpected(output.error());
    return {};
  }

  const StoreSettings settings_;
};

}  // namespace

bool is_remote(std::string_view location) { return location.find(':') < location.find('/'); }

std::unique_ptr<Store> open_store(const StoreSettings& settings) {
  if (is_remote(settings.location)) return std::make_unique<RcloneStore>(settings);
  return std::make_unique<DirectoryStore>(settings.location);
}

}  // namespace holdfast::archive
