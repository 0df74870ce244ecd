// Decides whether a user or an option follows the group's table or this node's config files. Pure.
// docs/internals/configuration.md has the rules.
#pragma once

#include <set>

#include "node/settings/setting_table.h"

namespace holdfast::node::settings {

// Applications set this option when they start, so a proxy's client replicates it even without replicate-settings.
inline const Subject kKeyspaceEvents{Kind::option, "notify-keyspace-events"};

// The node's running configuration and its config files, which include the environment and the command line.
class SettingsHost {
 public:
  virtual ~SettingsHost() = default;
  // Returns false for an unknown option, and for whatever must stay on its node.
  virtual bool is_group_wide(const Subject& subject) const = 0;
  virtual Value running(const Subject& subject) const = 0;
  virtual Result<> apply(const Subject& subject, const Value& value) = 0;
  // What the files said when the node loaded them, and the latest time at which they can have been changed to that.
  virtual Value loaded(const Subject& subject) const = 0;
  virtual WallTime changed_at(Kind kind) const = 0;
  // What a restart would load now.
  virtual Value on_disk(const Subject& subject) = 0;
  virtual WallTime changed_on_disk_at(Kind kind) const = 0;
};

class SettingsMachine {
 public:
  using Subjects = std::set<Subject>;
  static constexpr size_t kMaxTableBytes = 4 << 20;
  static constexpr std::string_view kFilesAuthor = "(config files)";

  explicit SettingsMachine(SettingsHost& host) : host_(host) {}

  // replicate-settings. Turning it off leaves the running values as they are.
  void set_enabled(bool enabled);
  bool enabled() const { return enabled_; }
  // Returns whether this node applies the subject's entries.
  bool follows(const Subject& subject) const;
  // Returns whether a change of the subject on a primary is recorded.
  bool records(const Subject& subject, bool through_proxy) const;
  // Returns whether the running value comes from a command on a primary, instead of the files.
  bool overrides(const Subject& subject) const;
  bool has_room_for(const Subject& subject, const Value& value) const;

  // --- On a primary. The caller must send the returned changes to the AOF and the replicas.
  // Records the running values, which a command has just changed.
  Changes record(std::span<const Subject> subjects, std::string_view author, WallTime now);
  // Notes such a change while the primary cannot accept writes. settle() records it.
  void postpone(std::span<const Subject> subjects, std::string_view author);
  void postpone_edits();  // applies them on this node in the meantime
  Changes reset(std::span<const Subject> subjects);
  Changes restore(const Table& entries, WallTime now);  // records entries of a backup
  bool is_settled() const { return postponed_.empty() && edited_.empty(); }
  // Records the postponed changes, and the values that were edited in the files after their last change.
  Changes settle(WallTime now);
  // Notices the changes that an operator has copied into the files. Call it periodically.
  Changes review_files();

  // --- On a replica, and during a load.
  void apply(const Changes& changes);
  bool replace(Table table);  // returns whether the table has changed
  void changed_locally(std::span<const Subject> subjects);
  void drop_postponed();  // The node has been replaced as the primary.

  void users_reloaded();  // ACL LOAD has replaced all users that overrides() does not name.

  const Table& table() const { return table_; }
  size_t ignored_count() const;  // of the entries that this node does not follow
  const Subjects& edited() const { return edited_; }
  const Subjects& not_applied() const { return not_applied_; }
  // Returns whether a restart without the table would change a subject of this kind.
  bool differs_from_disk(Kind kind);
  // The subjects whose running value is neither in the table nor in the files.
  const Subjects& local() const { return local_; }
  bool is_postponed(const Subject& subject) const { return postponed_.contains(subject); }
  bool has_postponed() const { return !postponed_.empty(); }

 private:
  void store(const Change& change);
  void check_for_edit(const Subject& subject);
  void follow(const Subject& subject);
  Value expected(const Subject& subject);
  Change change_of(const Subject& subject, std::string_view author, WallTime now);

  SettingsHost& host_;
  bool enabled_ = false;
  Table table_;
  size_t table_bytes_ = 0;
  std::map<Subject, std::string> postponed_;  // with their authors
  Subjects edited_, not_applied_, local_;
};

}  // namespace holdfast::node::settings
