#include "node/strict/voter_state_file.h"

#include <fmt/format.h>

#include "common/log/log.h"
#include "common/process/state_file.h"

namespace holdfast::node {

std::string VoterStateFile::path() const {
  return join_path(config_.directory, fmt::format("strict-{}.copy", config_.port));
}

std::optional<EpochPromise::Kept> VoterStateFile::take_over(std::optional<int64_t> offset) {
  if (!files_.exists(path())) return std::nullopt;
  path_ = path();
  kept_ = true;
  const auto text = process::StateFile(files_, path_).read();
  const auto found = text ? parse_kept_copy(*text) : std::nullopt;
  const auto promise = found && offset ? found->at(*offset) : std::nullopt;
  if (promise) {
    copy_ = written_ = *found;
    return promise;
  }
  log::warning("This is a new copy of the data: {}", !found    ? fmt::format("{} cannot be read", path_)
                                                     : !offset ? "the files do not tell where in the stream it ends"
                                                               : "it ends before all that was kept");
  (void)forget();
  return std::nullopt;
}

Result<> VoterStateFile::marked(const EpochPromise::Kept& promise, int64_t offset) {
  const std::vector<KeptCopy::Mark> before = copy_.marks;
  copy_.mark({promise.marked, offset});
  auto saved = save(promise);
  if (!saved) copy_.marks = before;  // the caller does without the marker
  return saved;
}

Result<> VoterStateFile::keep(const EpochPromise::Kept& promise) {
  if (copy_.marks.empty()) return fail("no marker is in the data");
  copy_.promise = promise;
  if (kept_ && written_ == copy_ && in_place()) return {};
  if (!path_.empty() && !in_place() && !forget()) return fail("cannot remove {}", path_);
  const auto written = process::StateFile(files_, path()).write(text_of(copy_));
  if (!written) {
    log::warning("Can't write {}: {}", path(), written.error().text);
    return written;
  }
  path_ = path();
  written_ = copy_;
  kept_ = true;
  return {};
}

bool VoterStateFile::forget() {
  if (path_.empty()) return true;
  if (const auto removed = process::StateFile(files_, path_).remove(); !removed) {
    log::warning("Can't remove {}: {}", path_, removed.error().text);
    return false;
  }
  path_.clear();
  kept_ = false;
  return true;
}

}  // namespace holdfast::node
