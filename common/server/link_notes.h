// Describes the state of a link's session as notes: commands that the proxy keeps, and replays after a resume in the order
// of their keys. The login comes first, and subscriptions last, because RESP2 allows few commands after them.
#pragma once

#include <bitset>
#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/session/session.h"

namespace holdfast::server {

class LinkNotes {
 public:
  static constexpr std::string_view kLogin = "a", kWatch = "l", kBlockedCommand = "m";
  static std::string subscription_key(std::string_view command, std::string_view name);

  // Calls `changed` for each note that differs from the last call. An empty command deletes the note.
  using Changed = std::function<void(std::string_view key, std::span<const std::string_view> command)>;
  void find_changes(const Session& session, const Changed& changed);

  // Records that a note is set or deleted. Returns false for the deletion of one that the proxy does not have.
  bool worth_sending(std::string_view key, bool set);

 private:
  int protocol_ = 2, db_ = 0;
  std::string name_, library_name_, library_version_;
  bool no_evict_ = false, no_touch_ = false, takes_redirects_ = false, silent_ = false;
  std::vector<std::string> tracking_;
  std::bitset<26> present_;  // of the notes whose key is one letter
};

}  // namespace holdfast::server
