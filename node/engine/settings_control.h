// The replicated users and options, as commands and persistence see them. node/io/process implements this.
// Executor thread only.
#pragma once

#include <span>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/session/session.h"
#include "node/engine/dataset_parts.h"
#include "node/settings/settings_machine.h"

namespace holdfast::node {

struct Call;

class SettingsControl {
 public:
  using Subjects = std::vector<settings::Subject>;
  virtual ~SettingsControl() = default;

  virtual const settings::SettingsMachine& machine() const = 0;
  virtual void reread_files() = 0;
  virtual settings::Value on_disk(const settings::Subject& subject) = 0;
  virtual settings::Subject subject_of_option(std::string_view name) const = 0;  // resolves aliases

  // Returns whether CONFIG REWRITE and ACL SAVE must leave the lines of this subject alone.
  virtual bool is_exempt_from_saving(const settings::Subject& subject) const = 0;
  // Fails if an operator who has saved the files would lose a change of this kind at the next restart.
  virtual Result<> check_saved(settings::Kind kind) = 0;

  // --- Commands.
  // Returns the subjects that a primary would record for this request. `command` is its full name, such as "config|set".
  virtual Subjects recorded_by(const server::Session& session, std::string_view command,
                               std::span<const std::string_view> args) const = 0;
  // Returns why this primary cannot record a change now, or "".
  virtual std::string_view obstacle() const = 0;
  // Call this after a command has changed these subjects on this node. An error is the command's reply, and says that the
  // change has not been replicated.
  virtual Result<> changed(Call& call, const Subjects& subjects) = 0;
  virtual void reset(Call& call, const Subjects& subjects) = 0;  // after reread_files(), and without an obstacle()
  // Returns the entries of the last restored file for subjects that have none here.
  virtual settings::Table restorable() const = 0;
  virtual void restore(Call& call, const settings::Table& entries) = 0;  // without an obstacle()
  virtual void users_reloaded(Call& call, const Subjects& changed) = 0;  // after ACL LOAD
  // Disconnects the clients of the users that a command has removed or restricted. Call it after the reply.
  virtual void follow_users(server::Session& me) = 0;

  // --- Replication and files.
  // Applies a PING from the primary or the AOF. Returns false if its argument is no record of settings.
  virtual bool apply_record(Call& call) = 0;
  virtual void replica_synced() = 0;
  virtual void load(const settings::Table& table, LoadKind kind) = 0;  // of a snapshot
};

}  // namespace holdfast::node
