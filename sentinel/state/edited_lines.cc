#include "sentinel/state/edited_lines.h"

#include <algorithm>
#include <array>
#include <map>

namespace holdfast::sentinel {

namespace {

constexpr std::array<std::string_view, 7> kLearnedOptions = {
    "myid", "current-epoch", "config-epoch", "leader-epoch", "known-replica", "known-sentinel", "strict-record"};

std::string_view option_of_key(std::string_view key) { return key.substr(0, key.find(' ')); }

// Returns "" for a line that belongs to no group.
std::string group_of_key(const std::string& key) {
  const std::string_view option = option_of_key(key);
  return option == "user" || option == key ? std::string() : key.substr(option.size() + 1);
}

config::LineParts parts_of_setting(const LineWords& words) {
  const std::string key = key_of_line(words);
  const std::string_view option = option_of_key(key);
  if (std::ranges::find(kLearnedOptions, option) != kLearnedOptions.end()) return {};
  if (option != "monitor" || words.size() != 5) return {{key, words}};
  return {{key, config::Words{words[2], words[3]}}, {"quorum " + words[1], config::Words{words[4]}}};
}

std::map<std::string, std::vector<config::Words>> settings_by_subject(const PersistentState& state) {
  std::map<std::string, std::vector<config::Words>> settings;
  for (const StateLine& line : write_sentinel_lines(state)) {
    for (auto& [subject, words] : parts_of_setting(line.words)) settings[subject].push_back(std::move(words));
  }
  return settings;
}

// The sentinel's own monitor line overrides those elsewhere.
const config::Statement* effective(const std::vector<config::Statement>& statements) {
  const auto own = std::ranges::find(statements, config::Origin::own, &config::Statement::origin);
  return own != statements.end() ? &*own : statements.empty() ? nullptr : &statements.back();
}

// A template usually names the first primary, which may have been retired since.
bool has_elected_primary(const PersistentPrimary& group) { return group.record || group.config_epoch != Epoch{}; }

}  // namespace

config::LineParts parts_of_sentinel_line(const config::Directive& line, const config::Registry& registry) {
  return line.name == "sentinel" ? parts_of_setting(line.words) : config::parts_of_line(line, registry);
}

EditedLines::EditedLines(config::Edits edits, const PersistentState& written, const PersistentState& state,
                         const std::string& joined, bool restores_groups)
    : edits_(std::move(edits)) {
  auto before = settings_by_subject(written), now = settings_by_subject(state);
  std::vector<std::string> by_command;  // SENTINEL MONITOR and REMOVE
  for (const auto& [subject, edit] : edits_) {
    const std::string group = group_of_key(subject), monitor = "monitor " + group;
    if (before.contains(monitor) != now.contains(monitor)) {
      by_command.push_back(group);
    } else if (subject == monitor && !now.contains(monitor)) {
      untouched_.insert(group);
    }
  }
  for (const std::string& group : by_command) drop_edits_of(group);
  std::erase_if(edits_, [&](const auto& each) {
    const auto& [subject, edit] = each;
    const bool is_restored = restores_groups && edit.now.empty() && !now[subject].empty();
    return option_of_key(subject) != "monitor" && (is_restored || before[subject] != now[subject]);
  });
  const auto renamed = edits_.find("group-name");
  config::Words next_joined{joined};
  if (renamed != edits_.end())
    next_joined = renamed->second.now.empty() ? config::Words() : renamed->second.now.back().words;
  for (const PersistentPrimary& group : state.primaries) {
    judge_monitor_line(group, next_joined == config::Words{group.name}, restores_groups);
  }
}

void EditedLines::drop_edits_of(const std::string& group) {
  std::erase_if(edits_, [&](const auto& each) { return group_of_key(each.first) == group; });
}

void EditedLines::judge_monitor_line(const PersistentPrimary& group, bool joined, bool restores) {
  const auto edit = edits_.find("monitor " + group.name);
  if (edit == edits_.end()) return;
  const config::Statement* address = effective(edit->second.now);
  if (address == nullptr && !joined && restores) return drop_edits_of(group.name);
  const config::Words present{group.address.host, std::to_string(group.address.port)};
  if (address == nullptr ? !joined : address->words != present && !has_elected_primary(group)) {
    untouched_.insert(group.name);
    return;
  }
  if (address == nullptr) edits_.erase("quorum " + group.name);
  edits_.erase(edit);
}

config::Subjects EditedLines::kept() const {
  config::Subjects subjects;
  for (const auto& [subject, edit] : edits_) subjects.insert(subject);
  return subjects;
}

bool EditedLines::is_kept(const std::string& key) const {
  if (option_of_key(key) == "user" && edits_.contains("aclfile")) return true;  // a start refuses to have both
  const std::string group = group_of_key(key);
  if (!untouched_.contains(group)) return edits_.contains(key);
  // A sentinel that will monitor the group at another address must still never vote twice in one epoch.
  const config::Edit& monitor = edits_.at("monitor " + group);
  return option_of_key(key) != "leader-epoch" || monitor.before.empty() || monitor.now.empty();
}

void EditedLines::adjust(std::vector<config::OwnedLine>& wanted) const {
  std::erase_if(wanted, [this](const config::OwnedLine& line) { return is_kept(line.key); });
  for (config::OwnedLine& line : wanted) {
    if (option_of_key(line.key) != "monitor") continue;
    const auto edit = edits_.find("quorum " + group_of_key(line.key));
    const config::Statement* quorum = edit == edits_.end() ? nullptr : effective(edit->second.now);
    if (quorum != nullptr)
      line.text = line.text.substr(0, line.text.rfind(' ') + 1) + config::write_line(quorum->words);
  }
}

}  // namespace holdfast::sentinel
