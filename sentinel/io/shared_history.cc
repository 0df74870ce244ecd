#include "sentinel/io/shared_history.h"

#include <algorithm>
#include <utility>

#include "common/log/log.h"

namespace holdfast::sentinel {

const std::string& SharedHistory::text() {
  if (text_.empty()) text_ = log_.text();
  return text_;
}

void SharedHistory::load() {
  if (const auto saved = read_whole_file(fs_, path_)) log_.merge(*saved, [](const std::string&) { return true; });
}

void SharedHistory::note(bool has_changed) {
  if (!has_changed) return;
  text_.clear();
  is_unsaved_ = true;
  expect_news();
}

// If a crash damages the file, the other sentinels supply the history again.
void SharedHistory::save_if_changed() {
  if (!std::exchange(is_unsaved_, false)) return;
  auto file = fs_.open(path_, FileSystem::Mode::create);
  const Result<> saved = file ? (*file)->append(text()) : std::unexpected(file.error());
  if (!saved) log::verbose("Could not save the changes of primary to {}: {}", path_, saved.error().text);
}

bool SharedHistory::take_turn_to_ask(Instant now) {
  if (now - asked_at_ < pause_) return false;
  asked_at_ = now;
  pause_ = std::min(2 * pause_, kLongestPause);
  return true;
}

}  // namespace holdfast::sentinel
