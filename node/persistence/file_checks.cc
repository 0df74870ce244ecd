#include "node/persistence/file_checks.h"

#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstdlib>
#include <cstring>
#include <utility>
#include <vector>

#include "common/base/text.h"
#include "common/fs/name_lock.h"
#include "node/formats/aof/aof_manifest.h"
#include "node/formats/aof/aof_scan.h"
#include "node/formats/primitives/byte_stream.h"
#include "node/formats/rdb/rdb_reader.h"
#include "node/persistence/aof_journal.h"
#include "node/persistence/kept_data.h"
#include "node/persistence/repair_mark.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kUsage =
    "Usage: redis-check-aof [--fix|--truncate-to-timestamp $timestamp] <file.manifest|file.aof>";

std::string reason(const Error& error) { return error.code != 0 ? std::strerror(error.code) : error.text; }

// Returns whether the file's first line that is not a comment belongs to a manifest.
Result<bool> is_manifest(File& file) {
  std::string head(4096, '\0');
  const auto count = file.read_at(0, head);
  if (!count) return std::unexpected(count.error());
  std::string_view rest(head.data(), *count);
  while (rest.starts_with('#')) {
    const size_t end = rest.find('\n');
    if (end == std::string_view::npos) return false;
    rest.remove_prefix(end + 1);
  }
  return rest.starts_with("file ");
}

class AofFilesCheck {
 public:
  AofFilesCheck(const CheckSurroundings& around, const AofCheckRequest& request) : around_(around), request_(request) {}

  int run() {
    auto file = around_.fs.open(request_.path, FileSystem::Mode::read);
    if (!file) return refuse("Cannot open file {}: {}", request_.path, reason(file.error()));
    const auto manifest = is_manifest(**file);
    if (!manifest) return refuse("Cannot read file {}: {}", request_.path, reason(manifest.error()));
    std::unique_ptr<NameLock> claim;
    if (request_.fix || request_.until) {
      if (auto claimed = claim_files()) {
        claim = std::move(*claimed);
      } else {
        return refuse("{} belongs to a node that is running ({}). Stop it first", request_.path, claimed.error().text);
      }
      if (auto done = use_up_journals(); !done) return refuse("Cannot use the journal: {}", reason(done.error()));
    }
    if (*manifest) return check_manifest();
    say("Start checking Old-Style AOF");
    const State state = check_file(request_.path, request_.path, {nullptr, {}, false});
    if (state == State::valid) say("AOF {} is valid", request_.path);
    if (state == State::empty) say("AOF {} is empty", request_.path);
    return state == State::bad ? 1 : 0;
  }

 private:
  enum class State { valid, empty, cut, bad };
  // Where a file stands in the AOF.
  struct Place {
    AofManifest* manifest;           // null if a single file is checked
    std::span<const AofFile> later;  // the increments that follow it
    bool base;
  };

  template <class... Args>
  void say(fmt::format_string<Args...> text, Args&&... args) {
    around_.say(fmt::format(text, std::forward<Args>(args)...));
  }
  template <class... Args>
  int refuse(fmt::format_string<Args...> text, Args&&... args) {
    around_.say(fmt::format(text, std::forward<Args>(args)...));
    return 1;
  }

  int check_manifest() {
    say("Start checking Multi Part AOF");
    const auto text = read_whole_file(around_.fs, request_.path);
    if (!text) return refuse("Cannot read file {}: {}", request_.path, reason(text.error()));
    auto manifest = AofManifest::parse(*text);
    if (!manifest) return refuse("*** FATAL AOF MANIFEST FILE ERROR ***\n{}", manifest.error().text);
    const std::vector<AofFile> files = manifest->load_order();
    bool incrementals = false;
    for (size_t i = 0; i < files.size(); ++i) {
      const bool base = files[i].type == AofFile::Type::base;
      const std::string path = join_path(directory_of(request_.path), files[i].name);
      if (base) say("Start to check BASE AOF ({} format).", has_rdb(path) ? "RDB" : "RESP");
      if (!base && !std::exchange(incrementals, true)) say("Start to check INCR files.");
      const Place place{&*manifest, std::span(files).subspan(i + 1), base};
      const State state = check_file(path, files[i].name, place);
      const std::string_view kind = base ? "BASE" : "INCR";
      if (state == State::bad) return 1;
      if (state == State::cut) break;
      if (state == State::valid) say("{} AOF {} is valid", kind, files[i].name);
      if (state == State::empty) say("{} AOF {} is empty", kind, files[i].name);
    }
    say("All AOF files and manifest are valid");
    return 0;
  }

  // Returns null if the lock cannot be created. Fails if another process holds it, and names that process.
  Result<std::unique_ptr<NameLock>> claim_files() {
    char folder[PATH_MAX];
    if (::realpath(directory_of(request_.path).c_str(), folder) == nullptr) return nullptr;
    const std::string_view name = std::string_view(request_.path).substr(request_.path.rfind('/') + 1);
    auto lock =
        NameLock::take(aof_claim(folder, aof_filename_of(name)), fmt::format("--check-aof, pid {}", ::getpid()));
    if (!lock && lock.error().code != NameLock::kTaken) return nullptr;
    return lock;
  }

  // Replays and removes the journals, or the next start would restore what is cut off here.
  Result<> use_up_journals() {
    const std::string folder = directory_of(request_.path);
    const auto names = around_.fs.list(folder);
    if (!names) return std::unexpected(names.error());
    for (const std::string& name : *names) {
      if (!name.ends_with(AofNames{""}.journal())) continue;
      const std::string path = join_path(folder, name);
      const auto restored = replay_aof_journal(around_.fs, path);
      if (!restored) return std::unexpected(restored.error());
      if (*restored > 0) say("Restored the last {} bytes from {}", *restored, name);
      if (auto removed = remove_aof_journal(around_.fs, path); !removed) return removed;
    }
    return {};
  }

  bool has_rdb(const std::string& path) {
    char mark[kRdbMarkBytes];
    auto file = around_.fs.open(path, FileSystem::Mode::read);
    if (!file) return false;
    const auto count = (*file)->read_at(0, mark);
    return count && begins_as_rdb({mark, *count});
  }

  State bad(std::string text) {
    around_.say(text);
    return State::bad;
  }

  State check_file(const std::string& path, const std::string& name, const Place& place) {
    auto file = around_.fs.open(path, FileSystem::Mode::read);
    if (!file) return bad(fmt::format("Cannot open file {}: {}, aborting...", path, reason(file.error())));
    const auto size = (*file)->size();
    if (!size) return bad(fmt::format("Cannot stat file {}: {}, aborting...", path, reason(size.error())));
    if (*size == 0) return State::empty;
    uint64_t commands_at = 0;
    if (has_rdb(path)) {
      FileSource source(**file);
      const RdbCheck preamble = check_rdb(source, name, around_.clock.wall_now(), around_.say);
      if (!preamble.sound) return bad("RDB preamble of AOF file is not sane, aborting.");
      say("RDB preamble is OK, proceeding with AOF tail...");
      commands_at = preamble.bytes;
    }
    const auto scan = scan_aof(**file, commands_at, name, request_.until);
    if (!scan) return bad(fmt::format("Cannot read file {}: {}, aborting...", path, reason(scan.error())));
    if (!scan->sound()) {
      say("0x{:>16x}: {}", scan->fault_offset, scan->fault);
      if (scan->no_command) say("AOF {} format error", name);
    }
    if (request_.until) return cut_at_time(path, name, *scan, place.later.empty());
    say("AOF analyzed: filename={}, size={}, ok_up_to={}, ok_up_to_line={}, diff={}", name, scan->size,
        scan->sound_bytes, scan->lines, scan->size - scan->sound_bytes);
    return scan->sound() ? State::valid : mend(path, name, *scan, place);
  }

  State mend(const std::string& path, const std::string& name, const AofScan& scan, const Place& place) {
    if (!scan.changed_line_end.empty()) {
      return bad(fmt::format(
          "The line ends of AOF {} are {} instead of CR LF, as git or a text transfer changes them. Copy the "
          "original file here in binary mode: --fix would remove valid commands.",
          name, scan.changed_line_end));
    }
    if (!request_.fix) return bad(fmt::format("AOF {} is not valid. Use the --fix option to try fixing it.", name));
    if (place.base && !place.later.empty())
      return bad(fmt::format("Failed to truncate AOF {} because it is not the last file", name));
    say("This will shrink the AOF {} from {} bytes, with {} bytes, to {} bytes", name, scan.size,
        scan.size - scan.sound_bytes, scan.sound_bytes);
    for (const AofFile& file : place.later) {
      say("This will also remove {} from the AOF, because its commands depend on the truncated ones", file.name);
    }
    if (!request_.assume_yes && !around_.agreed()) return bad("Aborting...");
    if (auto kept = keep_end(path, name, scan.sound_bytes); !kept) {
      return bad(
          fmt::format("Failed to keep the end of AOF {}, so it was not truncated: {}", name, reason(kept.error())));
    }
    Result<> done = leave_repair_mark(around_.fs, path, AofRepair::fixed);
    if (done && !place.later.empty()) done = drop_later_files(place);
    if (done) done = truncate(path, scan.sound_bytes);
    if (!done) {
      return bad(fmt::format("Failed to truncate AOF {}: {}", name, reason(done.error())));
    }
    say("Successfully truncated AOF {}", name);
    return State::cut;
  }

  // Returns the `dir` of the node that owns this file of an AOF.
  static std::string node_directory(const std::string& path) {
    const std::string folder = directory_of(path), name = path.substr(path.rfind('/') + 1);
    const bool in_folder_of_log = aof_filename_of(name) != name;
    return !in_folder_of_log ? folder : folder == "." ? ".." : directory_of(folder);
  }

  // Copies what will be cut off to the node's kept data.
  Result<> keep_end(const std::string& path, const std::string& name, uint64_t offset) {
    const std::string label = name.substr(name.rfind('/') + 1), directory = node_directory(path);
    const KeptDataOptions options;
    const auto kept =
        KeptData(around_.fs, around_.clock, directory, options)
            .copy_tail(path, offset, {.kind = "cut", .label = label, .reason = "--fix removes it from the AOF"});
    if (!kept) return std::unexpected(kept.error());
    say("The truncated part is kept in {}", *kept);
    return {};
  }

  // This must precede the truncation. Otherwise an interruption would leave an AOF that loads although it has a gap.
  Result<> drop_later_files(const Place& place) {
    place.manifest->drop_incrementals(place.later.size());
    if (auto written = atomic_replace(around_.fs, request_.path, place.manifest->format()); !written) return written;
    const std::string directory = node_directory(request_.path);
    const KeptDataOptions options{.files_max = INT_MAX, .bytes_max = 0};
    KeptData kept_data(around_.fs, around_.clock, directory, options);
    for (const AofFile& file : place.later) {
      // After a failure, the node's next start moves the file.
      const auto kept = kept_data.take(join_path(directory_of(request_.path), file.name),
                                       {.kind = "cut", .label = file.name, .reason = "--fix removes it from the AOF"});
      if (kept) say("{} is kept in {}", file.name, *kept);
    }
    return {};
  }

  State cut_at_time(const std::string& path, const std::string& name, const AofScan& scan, bool last) {
    const int64_t until = *request_.until;
    if (!scan.sound()) {
      return bad(fmt::format("AOF {} is not valid before timestamp {}. Use the --fix option first.", name, until));
    }
    if (!scan.cut) {
      say("Truncate nothing in AOF {} to timestamp {}", name, until);
      return State::valid;
    }
    if (!last) {
      return bad(
          fmt::format("Failed to truncate AOF {} to timestamp {} to offset {} because it is not the last file.\n"
                      "If you insist, please delete all files after this file according to the manifest file and "
                      "delete the corresponding records in manifest file manually. Then re-run redis-check-aof.",
                      name, until, *scan.cut));
    }
    if (*scan.cut == 0 && path == request_.path) {
      return bad(fmt::format("AOF {} has nothing before timestamp {}, aborting...", name, until));
    }
    Result<> done = leave_repair_mark(around_.fs, path, AofRepair::rolled_back);
    if (done) done = truncate(path, *scan.cut);
    if (!done) {
      return bad(fmt::format("Failed to truncate AOF {} to timestamp {}: {}", name, until, reason(done.error())));
    }
    say("Successfully truncated AOF {} to timestamp {}", name, until);
    return State::cut;
  }

  Result<> truncate(const std::string& path, uint64_t size) {
    auto file = around_.fs.open(path, FileSystem::Mode::append);
    if (!file) return std::unexpected(file.error());
    if (auto done = (*file)->truncate(size); !done) return done;
    return (*file)->sync();
  }

  const CheckSurroundings& around_;
  const AofCheckRequest& request_;
};

}  // namespace

Result<AofCheckRequest> parse_aof_check(std::span<const std::string> arguments) {
  AofCheckRequest request;
  for (size_t i = 0; i < arguments.size(); ++i) {
    const std::string& word = arguments[i];
    if (word == "--fix") {
      request.fix = true;
    } else if (word == "--yes") {
      request.assume_yes = true;
    } else if (word == "--truncate-to-timestamp" && i + 1 < arguments.size()) {
      request.until = parse_int64(arguments[++i]);
      if (!request.until || *request.until <= 0) return fail("Invalid timestamp, aborting...");
    } else if (word.starts_with("--") || !request.path.empty()) {
      return fail("{}", kUsage);
    } else {
      request.path = word;
    }
  }
  if (request.path.empty() || (request.fix && request.until)) return fail("{}", kUsage);
  return request;
}

int check_rdb_file(const CheckSurroundings& around, const std::string& path) {
  auto file = around.fs.open(path, FileSystem::Mode::read);
  if (!file) {
    around.say(fmt::format("Cannot open file {}: {}", path, reason(file.error())));
    return 1;
  }
  FileSource source(**file);
  return check_rdb(source, path, around.clock.wall_now(), around.say).sound ? 0 : 1;
}

int check_aof_files(const CheckSurroundings& around, const AofCheckRequest& request) {
  return AofFilesCheck(around, request).run();
}

}  // namespace holdfast::node
