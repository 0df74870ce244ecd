#include "node/snapshot/snapshot.h"

#include <signal.h>
#include <unistd.h>

#include <cerrno>

#include "common/base/assert.h"
#include "common/base/text.h"
#include "common/log/log.h"
#include "node/formats/aof/aof_command_writer.h"
#include "node/formats/aof/aof_format.h"
#include "node/formats/primitives/byte_stream.h"

namespace holdfast::node {

namespace {

class ReportingSink final : public ByteSink {
 public:
  ReportingSink(ByteSink& sink, const std::function<void()>& report) : sink_(sink), report_(report) {}
  Result<> write(std::string_view bytes) override {
    if (report_) report_();
    return sink_.write(bytes);
  }

 private:
  ByteSink& sink_;
  const std::function<void()>& report_;
};

Result<> write_synced_file(FileSystem& fs, const std::string& path, const SnapshotRequest& request,
                           const WriteContent& write) {
  auto file = fs.open(path, FileSystem::Mode::create);
  if (!file) return std::unexpected(std::move(file.error()));
  FileSink sink(**file, request.incremental_sync ? kSyncEveryBytes : 0,
                request.purpose == SnapshotPurpose::transfer ? FileSink::Cached::yes : FileSink::Cached::no);
  if (auto written = write(sink); !written) return written;
  return sink.finish();
}

// Returns the pid in the name of a temporary file, if there is one.
std::optional<int64_t> pid_of(std::string_view name) {
  for (const auto& [prefix, suffix] : {std::pair<std::string_view, std::string_view>{aof::kTemporaryBasePrefix, ".aof"},
                                       {"temp-site-", ".rdb"},
                                       {"temp-", ".rdb"}}) {
    if (name.size() > prefix.size() + suffix.size() && name.starts_with(prefix) && name.ends_with(suffix)) {
      return parse_int64(name.substr(prefix.size(), name.size() - prefix.size() - suffix.size()));
    }
  }
  return std::nullopt;
}

bool alive(int64_t pid) { return ::kill(static_cast<pid_t>(pid), 0) == 0 || errno != ESRCH; }

}  // namespace

std::string temporary_rdb_path(const std::string& directory, int id) {
  return join_path(directory, fmt::format("temp-{}.rdb", id));
}

std::string temporary_site_path(const std::string& directory) {
  return join_path(directory, fmt::format("temp-site-{}.rdb", ::getpid()));
}

Result<> write_snapshot_file(FileSystem& fs, const SnapshotRequest& request, int id, const WriteContent& write,
                             const std::function<bool()>& wanted) {
  HOLDFAST_ASSERT(!request.path.empty());
  const std::string directory = directory_of(request.path);
  const std::string temporary = temporary_rdb_path(directory, id);
  Result<> done = write_synced_file(fs, temporary, request, write);
  if (done && wanted && !wanted()) done = fail("cancelled");
  if (done && request.before_replacing) request.before_replacing();
  if (done) done = fs.rename(temporary, request.path);
  if (done) return fs.sync_directory(directory);
  (void)fs.remove(temporary);
  return done;
}

Result<SaveStats> write_snapshot(FileSystem& fs, const DataSource& source, const SnapshotRequest& request) {
  Result<SaveStats> stats;
  const auto done = write_snapshot_file(fs, request, ::getpid(), [&](ByteSink& file) {
    ReportingSink sink(file, request.on_progress);
    stats = request.format == SnapshotRequest::Format::commands
                ? save_commands(source, sink, request.header)
                : save_rdb(source, sink, request.header, request.encoding, request.use_of);
    if (request.on_progress) request.on_progress();
    return stats ? Result<>() : std::unexpected(stats.error());
  });
  return done ? stats : std::unexpected(done.error());
}

void remove_stale_temporaries(FileSystem& fs, const std::string& directory) {
  const auto names = fs.list(directory);
  if (!names) return;
  for (const std::string& name : *names) {
    const auto pid = pid_of(name);
    if (!pid || *pid <= 0 || (*pid != ::getpid() && alive(*pid))) continue;
    if (fs.remove(join_path(directory, name))) log::notice("Removed the temporary file {} of an earlier run", name);
  }
}

}  // namespace holdfast::node
