#include "node/io/process/config_driver.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "common/config/text_file.h"
#include "common/config/user_lines.h"
#include "common/log/log.h"
#include "node/engine/admission.h"
#include "node/engine/settings_control.h"

namespace holdfast::node {

namespace {

// Returns the subjects whose edits have only undone our own rewrites, as when an unchanged template is put back.
config::Subjects reverted_subjects(const config::Edits& since_rewrite, const config::Edits& since_start) {
  const auto is_own = [](const config::Statement& statement) { return statement.origin == config::Origin::own; };
  config::Subjects reverted;
  for (const auto& [subject, edit] : since_rewrite) {
    if (!since_start.contains(subject) && std::ranges::all_of(edit.before, is_own) &&
        std::ranges::all_of(edit.now, is_own)) {
      reverted.insert(subject);
    }
  }
  return reverted;
}

// CONFIG GET alone does not distinguish an explicit `redis-version 7.4.0` from the default.
std::string comparable_value(const config::Option& option) { return option.is_default() ? "" : '=' + option.get(); }

}  // namespace

void ConfigDriver::attach(Node& node, StateWriter& state_writer) {
  state_writer_ = &state_writer;
  node_ = &node;
  if (config_file_.empty() || !options_.state_dir.empty()) return;
  edits_.emplace(options_.others, registry_, fs_);
  node.server().users.on_change([this](std::string_view name) {
    if (const std::string subject = config::user_key(name); !is_replicated(subject))
      edits_->supersede(config_file_, {subject});
  });
}

// Returns whether a rewrite leaves this subject to the dataset.
bool ConfigDriver::is_replicated(const std::string& subject) const {
  const SettingsControl* control = node_->settings();
  if (control == nullptr) return false;
  const std::string user_prefix = config::user_key("");
  if (!subject.starts_with(user_prefix)) return control->is_exempt_from_saving({settings::Kind::option, subject});
  return control->is_exempt_from_saving({settings::Kind::user, subject.substr(user_prefix.size())});
}

void ConfigDriver::recall_role() {
  const RoleFile::Recalled role = role_file_.recall();
  if (!role.warning.empty()) log::warning("{}", role.warning);
  if (role.primary != options_.replicaof) {
    log::notice("This node starts as {}, as saved in its state-dir.",
                role.primary ? fmt::format("a replica of {}:{}", role.primary->host, role.primary->port) : "a primary");
  }
  primary_changed(role.primary);
}

void ConfigDriver::primary_changed(const std::optional<Endpoint>& primary) {
  options_.replicaof = primary;
  role_file_.remember(primary);
}

std::vector<std::pair<std::string, std::string>> ConfigDriver::get(std::span<const std::string_view> globs) const {
  const std::vector<std::string> patterns(globs.begin(), globs.end());
  return registry_.get(patterns);
}

Result<> ConfigDriver::set(std::span<const std::string_view> pairs, bool local_client) {
  std::vector<std::pair<std::string, std::string>> values;
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) values.emplace_back(pairs[i], pairs[i + 1]);
  for (const auto& [name, value] : values) {
    if (const config::Option* option = registry_.find(name))
      at_start_.try_emplace(option->name(), comparable_value(*option));
  }
  const bool protected_allowed = config::allowed(options_.enable_protected_configs, local_client);
  if (auto done = registry_.set(values, protected_allowed, node_->loading().has_value()); !done) return done;
  for (const std::string& warning : registry_.warnings_about(values)) log::warning("{}", warning);
  config::Subjects changed;
  for (const auto& [name, value] : values) {
    for (const auto& part : config::parts_of_line({.name = name}, registry_)) changed.insert(part.first);
  }
  if (edits_) edits_->supersede(config_file_, changed);
  return {};
}

bool ConfigDriver::sensitive(std::string_view name) const {
  const config::Option* option = registry_.find(name);
  return option == nullptr || option->has(config::kSensitive);
}

// Waiting for the disk would block the executor, and with it the rest of a sentinel's transaction.
Result<> ConfigDriver::check_disk(config::RewriteScope scope) {
  constexpr Millis kPatience{250};
  const bool uses_disk = options_.state_dir.empty() ? !config_file_.empty() : role_file_.in_use();
  if (!uses_disk) return {};
  const WriteWaits& waits = node_->admission().write_waits();
  if (!node_->in_transaction()) {
    return waits.disk_hangs ? fail("ERR Rewriting config file: the disk is not responding") : Result<>();
  }
  // An idle voter has not noticed a hang, and the group may be unable to do without it. The role change has just begun to
  // write the state file, which tests the disk.
  if (options_.replication.strict && !waits.disk_stalls) state_writer_->wait_for_progress(kPatience);
  if (!waits.disk_stalls && !state_writer_->overdue()) return {};
  postponed_ = scope;
  postponed_at_ = node_->server().now();
  return fail("ERR The disk is not responding, so the rewrite is postponed until it does");
}

Result<> ConfigDriver::rewrite(config::RewriteScope scope) {
  if (auto usable = check_disk(scope); !usable) return usable;
  // An operator who asks for a rewrite wants the runtime settings saved. Sentinels ask inside a transaction.
  if (edits_ && !node_->in_transaction()) {
    const std::string text = config::read_text_file(fs_, config_file_).value_or("");
    config::EditTracker since_start(options_.others, registry_, fs_);
    edits_->supersede(config_file_, reverted_subjects(edits_->find(text), since_start.find(text)));
  }
  Result<> saved = write_files(scope);
  SettingsControl* control = node_->settings();
  if (control == nullptr || node_->in_transaction()) return saved;
  if (saved) saved = control->check_saved(settings::Kind::option);
  if (saved && options_.aclfile.empty()) saved = control->check_saved(settings::Kind::user);
  return saved;
}

// With state-dir, primary_changed() has saved the role already.
void ConfigDriver::save_role() {
  if (options_.state_dir.empty() && !config_file_.empty()) postponed_ = config::RewriteScope::changed;
}

void ConfigDriver::finish_postponed_rewrite() {
  if (postponed_) (void)write_files(*postponed_);  // logs its outcome
}

// On a slow disk, the rewrite blocks the executor for longer than a new primary waits for its voters to follow it. Nothing
// in strict mode depends on the saved role, so it can wait until they have.
void ConfigDriver::retry_postponed_rewrite() {
  constexpr Seconds kFailoverEnds{5};
  if (!options_.replication.strict || node_->server().now() - postponed_at_ >= kFailoverEnds)
    finish_postponed_rewrite();
}

Result<> ConfigDriver::write_files(config::RewriteScope scope) {
  postponed_.reset();
  config::UserLines users;  // empty if users have a file of their own
  if (options_.aclfile.empty()) {
    users = [this](std::span<const config::Directive> elsewhere) {
      return config::user_lines(node_->server().users, options_.requirepass, elsewhere);
    };
  }
  // In cluster mode nodes.conf says whom a replica follows.
  const std::optional<Endpoint> primary = options_.replicaof;
  if (options_.cluster.enabled) options_.replicaof.reset();
  auto rewritten =
      options_.state_dir.empty()
          ? config::rewrite_config_file(
                fs_, config_file_, registry_, options_.others, scope, users, edits_ ? &*edits_ : nullptr,
                [this](const std::string& subject) { return is_replicated(subject) || claims_.has_chosen(subject); })
          : save_state(users);
  options_.replicaof = primary;
  if (rewritten) {
    log::notice("CONFIG REWRITE executed with success.");
  } else {
    log::warning("CONFIG REWRITE failed: {}", rewritten.error().text);
  }
  return rewritten;
}

// OK means, as it does without state-dir, that a restart reproduces the running configuration.
Result<> ConfigDriver::save_state(const config::UserLines& users) {
  if (auto saved = role_file_.sync(); !saved) return fail("ERR Saving the role in state-dir: {}", saved.error().text);
  std::vector<std::string> changed;
  for (const auto& [name, value] : at_start_) {
    if (!is_replicated(name) && comparable_value(*registry_.find(name)) != value) changed.push_back(name);
  }
  std::vector<config::Directive> declared;
  for (const config::Words& words : options_.users.lines()) {
    if (!is_replicated(config::user_key(words[0]))) declared.push_back({.name = "user", .words = words});
  }
  const auto is_unsaved = [this](const config::OwnedLine& line) { return line.append && !is_replicated(line.key); };
  if (users && std::ranges::any_of(users(declared), is_unsaved)) changed.emplace_back("ACL users");
  if (changed.empty()) return {};
  return fail("ERR With state-dir, only the role is saved. Edit the configuration to keep the changes to: {}",
              fmt::join(changed, ", "));
}

}  // namespace holdfast::node
