#include "node/settings/settings_machine.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"

namespace holdfast::node::settings {

namespace {

std::string described(const Subject& subject) {
  return fmt::format("the {} {}", subject.kind == Kind::user ? "user" : "option", in_quotes(subject.name));
}

}  // namespace

void SettingsMachine::set_enabled(bool enabled) {
  if (std::exchange(enabled_, enabled) == enabled) return;
  const auto is_unfollowed = [this](const Subject& subject) { return !follows(subject); };
  std::erase_if(postponed_, [&](const auto& each) { return is_unfollowed(each.first); });
  for (Subjects* subjects : {&edited_, &not_applied_, &local_}) std::erase_if(*subjects, is_unfollowed);
  if (!enabled) return;
  for (const auto& [subject, entry] : table_) {
    check_for_edit(subject);
    follow(subject);
  }
}

bool SettingsMachine::follows(const Subject& subject) const {
  return (enabled_ || subject == kKeyspaceEvents) && host_.is_group_wide(subject);
}

// A local change of a subject that has an entry would be undone by the next restart, even after CONFIG REWRITE.
bool SettingsMachine::records(const Subject& subject, bool through_proxy) const {
  return follows(subject) && (enabled_ || through_proxy || overrides(subject));
}

bool SettingsMachine::overrides(const Subject& subject) const {
  return (table_.contains(subject) || is_postponed(subject)) && follows(subject);
}

size_t SettingsMachine::ignored_count() const {
  return static_cast<size_t>(std::ranges::count_if(table_, [this](const auto& each) { return !follows(each.first); }));
}

bool SettingsMachine::differs_from_disk(Kind kind) {
  return std::ranges::any_of(table_, [&](const auto& each) {
    return each.first.kind == kind && follows(each.first) && host_.on_disk(each.first) != each.second.value;
  });
}

bool SettingsMachine::has_room_for(const Subject& subject, const Value& value) const {
  const auto found = table_.find(subject);
  Entry entry = found == table_.end() ? Entry() : found->second;
  const size_t before = found == table_.end() ? 0 : encoded_size(subject, entry);
  entry.value = value;
  const size_t after = encoded_size(subject, entry);
  return after <= before || table_bytes_ - before + after <= kMaxTableBytes;
}

// --- On a primary.

// The base is taken from the disk, so that a command also wins over an earlier edit that no node has loaded yet. If that edit
// concerns another part of a user, the former time is kept, and it still applies when it is loaded.
Change SettingsMachine::change_of(const Subject& subject, std::string_view author, WallTime now) {
  Value value = host_.running(subject);
  const Value on_disk = host_.on_disk(subject), loaded = host_.loaded(subject);
  const auto found = table_.find(subject);
  // Short-lived users must leave nothing behind. An entry may show that another node's files declare the user.
  const bool was_declared = found != table_.end() && (!found->second.base.empty() || !found->second.value);
  if (!value && !on_disk && !loaded && !was_declared) return {subject, std::nullopt};
  const Entry before =
      found != table_.end()
          ? found->second
          : Entry{.value = loaded, .base = digest_of(loaded), .based_at = host_.changed_at(subject.kind)};
  std::string base = base_after(before, value, on_disk);
  const WallTime based_at = base == digest_of(on_disk) ? now : before.based_at;
  return {subject, Entry{std::move(value), now, std::string(author), std::move(base), based_at}};
}

Changes SettingsMachine::record(std::span<const Subject> subjects, std::string_view author, WallTime now) {
  Changes changes;
  for (const Subject& subject : subjects) {
    postponed_.erase(subject);
    store(changes.emplace_back(change_of(subject, author, now)));
    // This node's files count as edited only once it loads them again.
    for (Subjects* notes : {&edited_, &not_applied_, &local_}) notes->erase(subject);
  }
  return changes;
}

void SettingsMachine::postpone(std::span<const Subject> subjects, std::string_view author) {
  for (const Subject& subject : subjects) {
    postponed_[subject] = author;
    local_.insert(subject);
  }
}

void SettingsMachine::postpone_edits() {
  for (const Subject& subject : std::exchange(edited_, {})) {
    if (host_.apply(subject, with_edits(table_.at(subject), host_.loaded(subject))))
      postpone({&subject, 1}, kFilesAuthor);
  }
}

Changes SettingsMachine::reset(std::span<const Subject> subjects) {
  Changes changes;
  for (const Subject& subject : subjects) {
    postponed_.erase(subject);
    changes.push_back({subject, std::nullopt});
  }
  apply(changes);
  return changes;
}

Changes SettingsMachine::settle(WallTime now) {
  Changes changes;
  for (const auto& [subject, author] : std::exchange(postponed_, {}))
    changes.push_back(std::move(record({&subject, 1}, author, now).front()));
  // Removing the entry would return each node to its own files, which may not have been updated yet.
  Changes edits;
  for (const Subject& subject : edited_) {
    const Value loaded = host_.loaded(subject);
    Entry entry = table_.at(subject);
    if (Value value = with_edits(entry, loaded); value != entry.value) {
      log::notice("All nodes now take {} from this primary's config files, which were edited after its last change.",
                  described(subject));
      entry = {.value = std::move(value), .time = now, .author = std::string(kFilesAuthor)};
    }
    entry.base = digest_of(loaded);
    entry.based_at = host_.changed_at(subject.kind);
    edits.push_back({subject, std::move(entry)});
  }
  apply(edits);
  changes.insert(changes.end(), edits.begin(), edits.end());
  return changes;
}

// Without a new base, removing such a line again would not look like an edit, and a revoked user would stay.
Changes SettingsMachine::review_files() {
  Changes changes;
  for (const auto& [subject, entry] : table_) {
    if (!follows(subject) || is_postponed(subject) || host_.on_disk(subject) != entry.value) continue;
    std::string base = digest_of(entry.value);
    if (base == entry.base) continue;
    const WallTime based_at = std::max(entry.based_at, host_.changed_on_disk_at(subject.kind));
    changes.push_back({subject, Entry{entry.value, entry.time, entry.author, std::move(base), based_at}});
  }
  apply(changes);
  return changes;
}

Changes SettingsMachine::restore(const Table& entries, WallTime now) {
  Changes changes;
  for (const auto& [subject, entry] : entries)
    changes.push_back({subject, Entry{entry.value, entry.time, entry.author, digest_of(host_.on_disk(subject)), now}});
  apply(changes);
  return changes;
}

// --- On a replica.

void SettingsMachine::apply(const Changes& changes) {
  for (const Change& change : changes) {
    store(change);
    check_for_edit(change.subject);
    follow(change.subject);
  }
}

bool SettingsMachine::replace(Table table) {
  const bool changed = table != table_;
  Changes changes;
  for (const auto& [subject, entry] : table_) {
    if (!table.contains(subject)) changes.push_back({subject, std::nullopt});
  }
  for (auto& [subject, entry] : table) changes.push_back({subject, std::move(entry)});
  apply(changes);
  return changed;
}

void SettingsMachine::changed_locally(std::span<const Subject> subjects) {
  for (const Subject& subject : subjects) {
    if (host_.running(subject) == expected(subject)) {
      local_.erase(subject);
    } else {
      local_.insert(subject);
    }
  }
}

void SettingsMachine::drop_postponed() {
  for (const auto& [subject, author] : std::exchange(postponed_, {})) {
    log::warning(
        "The change of {} is undone, because this node was replaced as the primary before it could replicate it.",
        described(subject));
    follow(subject);
  }
}

void SettingsMachine::users_reloaded() {
  std::erase_if(local_, [this](const Subject& subject) { return subject.kind == Kind::user && !overrides(subject); });
  for (const auto& [subject, entry] : table_) check_for_edit(subject);
}

// --- The table and the running values.

void SettingsMachine::store(const Change& change) {
  if (const auto found = table_.find(change.subject); found != table_.end()) {
    if (change.entry == found->second) return;
    table_bytes_ -= encoded_size(found->first, found->second);
    table_.erase(found);
  }
  not_applied_.erase(change.subject);
  if (!change.entry) return;
  table_bytes_ += encoded_size(change.subject, *change.entry);
  table_.emplace(change.subject, *change.entry);
}

// Without the comparison of the times, a node whose files have missed an update would look edited too.
void SettingsMachine::check_for_edit(const Subject& subject) {
  const auto found = table_.find(subject);
  if (found != table_.end() && follows(subject) && host_.changed_at(subject.kind) >= found->second.based_at &&
      digest_of(host_.loaded(subject)) != found->second.base) {
    edited_.insert(subject);
  } else {
    edited_.erase(subject);
  }
}

// After a reset, a node uses the files on its disk. Those that it has loaded could bring back a user that has since been
// removed from them.
Value SettingsMachine::expected(const Subject& subject) {
  const auto found = table_.find(subject);
  return found != table_.end() ? found->second.value : host_.on_disk(subject);
}

void SettingsMachine::follow(const Subject& subject) {
  if (!follows(subject) || is_postponed(subject)) return;
  local_.erase(subject);
  const Value value = expected(subject);
  const Result<> applied = host_.running(subject) == value ? Result<>() : host_.apply(subject, value);
  if (applied) {
    not_applied_.erase(subject);
  } else if (not_applied_.insert(subject).second) {
    log::warning("This node keeps {} as it is, because it cannot apply the change: {}", described(subject),
                 applied.error().text);
  }
}

}  // namespace holdfast::node::settings
