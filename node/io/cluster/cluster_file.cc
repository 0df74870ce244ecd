#include "node/io/cluster/cluster_file.h"

#include <boost/asio/post.hpp>
#include <cerrno>
#include <utility>

#include "common/log/log.h"
#include "common/memory/usage.h"
#include "common/process/helper_thread.h"

namespace holdfast::node {

namespace {

constexpr Nanos kSlow = Millis(500);
constexpr int kMaxReplacements = 3;  // that may come between two calls; where locks do nothing, it looks as if one had

}  // namespace

ClusterFile::~ClusterFile() {
  *alive_ = false;
  if (!thread_.joinable()) return;
  {
    const std::lock_guard lock(mutex_);
    stopping_ = true;
  }
  changed_.notify_all();
  thread_.join();
}

Result<std::string> ClusterFile::open(const std::string& path) {
  path_ = path;
  for (int tries = 0; tries < kMaxReplacements; ++tries) {
    auto file = fs_.open(path, FileSystem::Mode::update);
    if (!file) return std::unexpected(file.error());
    if (auto locked = (*file)->lock(); !locked) {
      return fail("{} belongs to another node that is running: each needs a cluster-config-file of its own", path);
    }
    lock_ = std::move(*file);
    // Whoever had the lock may have replaced the file since it was opened here. Then the one at the path is not locked.
    auto at_path = fs_.open(path, FileSystem::Mode::read);
    if (at_path && !(*at_path)->lock()) break;
  }
  return read_whole_file(fs_, path);
}

void ClusterFile::save(std::shared_ptr<const std::string> content, std::function<void(Result<>)> done) {
  done_ = std::move(done);
  begun_ = clock_.now();
  const bool has_thread = start_thread();
  const std::lock_guard lock(mutex_);
  ++number_;
  result_.reset();
  if (has_thread) {
    content_ = std::move(content);
    return changed_.notify_all();
  }
  result_ = write(*content);
  boost::asio::post(io_.get_executor(), [this, alive = alive_] {
    if (*alive) finish();
  });
}

bool ClusterFile::start_thread() {
  if (thread_.joinable()) return true;
  auto thread = process::start_thread([this] { run(); });
  if (thread) thread_ = std::move(*thread);
  return thread.has_value();
}

void ClusterFile::run() {
  const memory::ThreadAccount account;
  process::name_thread("cluster-file");
  std::unique_lock lock(mutex_);
  while (true) {
    changed_.wait(lock, [this] { return content_ != nullptr || stopping_; });
    if (content_ == nullptr) return;
    const auto content = std::exchange(content_, nullptr);
    lock.unlock();
    Result<> result = write(*content);
    lock.lock();
    result_ = std::move(result);
    changed_.notify_all();
    boost::asio::post(io_.get_executor(), [this, number = number_, alive = alive_] {
      if (!*alive || !saving()) return;
      {
        const std::lock_guard guard(mutex_);
        if (number != number_) return;  // finish() was faster, and another one runs
      }
      end();
    });
  }
}

Result<> ClusterFile::write(const std::string& content) {
  auto replaced = replace_file(fs_, path_, content, Locked::yes);
  if (!replaced) return std::unexpected(replaced.error());
  if (replaced->file != nullptr) lock_ = std::move(replaced->file);  // else the locked file has the new content
  return {};
}

void ClusterFile::finish() {
  if (!saving()) return;
  {
    std::unique_lock lock(mutex_);
    changed_.wait(lock, [this] { return result_.has_value(); });
  }
  end();
}

void ClusterFile::end() {
  const Nanos took = clock_.now() - begun_;
  if (took > kSlow) {
    log::warning("Saving {} took {} ms: the cluster waits for a slow disk", path_,
                 std::chrono::duration_cast<Millis>(took).count());
  }
  Result<> result;
  {
    const std::lock_guard lock(mutex_);
    result = *result_;
  }
  const auto done = std::exchange(done_, nullptr);
  done(result);
}

}  // namespace holdfast::node
