// Keeps the groups' changes of primary in a file, and says when to fetch those that the other sentinels know.
// Executor thread only.
//
// No decision depends on the history, so the file is not synced, and is written only by the housekeeping.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "common/fs/file_system.h"
#include "common/time/clock.h"
#include "sentinel/view/change_log.h"

namespace holdfast::sentinel {

class SharedHistory {
 public:
  SharedHistory(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

  const ChangeLog& log() const { return log_; }
  const std::string& text();

  void load();
  void add(const std::string& group, PrimaryChange change) { note(log_.add(group, std::move(change))); }
  void merge(std::string_view text, const std::function<bool(const std::string&)>& is_wanted) {
    note(log_.merge(text, is_wanted));
  }
  void save_if_changed();

  // Any event may mean that a peer has news. The questions then come each second at first, and later once a minute.
  void expect_news() { pause_ = kShortestPause; }
  bool take_turn_to_ask(Instant now);

 private:
  static constexpr Millis kShortestPause{500}, kLongestPause{60'000};

  void note(bool has_changed);

  FileSystem& fs_;
  const std::string path_;
  ChangeLog log_;
  std::string text_;  // This is empty while it is out of date.
  bool is_unsaved_ = false;
  Instant asked_at_;
  Millis pause_ = kShortestPause;
};

}  // namespace holdfast::sentinel
