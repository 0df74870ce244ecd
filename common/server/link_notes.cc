#include "common/server/link_notes.h"

#include <initializer_list>

#include "common/session/client_tracking.h"

namespace holdfast::server {

namespace {

std::vector<std::string> tracking_command(const ClientTracking* tracking) {
  if (tracking == nullptr) return {};
  using Mode = ClientTracking::Mode;
  std::vector<std::string> words{"CLIENT", "TRACKING", "ON"};
  if (tracking->mode == Mode::broadcast) words.emplace_back("BCAST");
  if (tracking->mode == Mode::opt_in) words.emplace_back("OPTIN");
  if (tracking->mode == Mode::opt_out) words.emplace_back("OPTOUT");
  if (tracking->no_loop) words.emplace_back("NOLOOP");
  if (tracking->prefixes.contains("")) return words;  // it includes all others
  for (const std::string& prefix : tracking->prefixes) words.insert(words.end(), {"PREFIX", prefix});
  return words;
}

}  // namespace

std::string LinkNotes::subscription_key(std::string_view command, std::string_view name) {
  return std::string("s").append(command.substr(0, 2)).append(name);
}

void LinkNotes::find_changes(const Session& session, const Changed& changed) {
  // The command is needed unless the value is that of a new connection.
  const auto compare = [&](std::string_view key, auto& noted, const auto& now, bool needed,
                           std::initializer_list<std::string_view> command) {
    if (noted == now) return;
    noted = now;
    changed(key, needed ? std::span(command) : std::span<const std::string_view>());
  };
  const bool silent = session.reply_mode == ReplyMode::off;
  // Unlike CLIENT SETNAME, HELLO needs no permission.
  compare("b", name_, session.name, !session.name.empty(), {"HELLO", "2", "SETNAME", session.name});
  compare("c", protocol_, session.protocol(), session.protocol() != 2, {"HELLO", "3"});
  compare("d", library_name_, session.library_name, true, {"CLIENT", "SETINFO", "LIB-NAME", session.library_name});
  compare("e", library_version_, session.library_version, true,
          {"CLIENT", "SETINFO", "LIB-VER", session.library_version});
  if (db_ != session.db) compare("f", db_, session.db, session.db != 0, {"SELECT", std::to_string(session.db)});
  compare("g", no_evict_, session.no_evict, session.no_evict, {"CLIENT", "NO-EVICT", "ON"});
  compare("h", no_touch_, session.no_touch, session.no_touch, {"CLIENT", "NO-TOUCH", "ON"});
  compare("i", takes_redirects_, session.takes_redirects, session.takes_redirects, {"CLIENT", "CAPA", "redirect"});
  if (auto tracking = tracking_command(session.tracking.get()); tracking != tracking_) {
    tracking_ = std::move(tracking);
    changed("j", std::vector<std::string_view>(tracking_.begin(), tracking_.end()));
  }
  compare("k", silent_, silent, silent, {"CLIENT", "REPLY", "OFF"});
}

bool LinkNotes::worth_sending(std::string_view key, bool set) {
  if (key.size() > 1) return true;
  const auto letter = static_cast<size_t>(key.front() - 'a');
  const bool was_present = present_[letter];
  present_[letter] = set;
  return set || was_present;
}

}  // namespace holdfast::server
