#include "node/io/process/settings_driver.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/handlers/permissions.h"
#include "common/log/log.h"
#include "common/server/connection.h"
#include "node/engine/admission.h"
#include "node/io/process/settings.h"
#include "node/proxy/stream_record.h"
#include "node/settings/peer_access.h"

namespace holdfast::node {

namespace {

settings::Subject user_subject(std::string_view name) { return {settings::Kind::user, std::string(name)}; }

Result<> too_low(std::string_view minimum) {
  return fail("with replicate-settings, a limit below {} could lock the sentinels and replicas out of all nodes",
              minimum);
}

}  // namespace

SettingsDriver::SettingsDriver(Parts parts, std::string config_file)
    : parts_(parts),
      node_(parts.node),
      files_(parts.fs, parts.registry, parts.options, parts.users, std::move(config_file)) {}

void SettingsDriver::start() {
  files_.note_start(node_.clock().wall_now());
  machine_.set_enabled(parts_.options.replicate_settings);
  for (const auto& option : parts_.registry.options()) {
    if (option->has(config::kGroupWide)) options_at_start_[subject_of_option(option->name())] = setting_value(*option);
  }
  node_.set_settings(*this);
  parts_.users.expect_more([this] { return machine_.enabled() && (starting_ || node_.loading()); });
  parts_.acl_file.exempt({
      .from_loading = [this](std::string_view name) { return machine_.overrides(user_subject(name)); },
      .from_saving = [this](std::string_view name) { return is_exempt_from_saving(user_subject(name)); },
  });
  protect_connections();
}

// These limits also apply to sentinels and replicas, and a restart does not undo a replicated value.
void SettingsDriver::protect_connections() {
  static constexpr uint32_t kSpareClients = 32;
  static constexpr uint64_t kMinBufferBytes = 64 * 1024, kMinClientMemory = 1024 * 1024;
  const NodeOptions& options = parts_.options;
  const auto require = [&](const char* option, std::string minimum, std::function<bool()> suffices) {
    parts_.registry.on_change({option}, [&options, minimum, suffices]() -> Result<> {
      if (!options.replicate_settings || suffices()) return {};
      return too_low(minimum);
    });
  };
  const auto is_enough = [](uint64_t bytes) { return bytes == 0 || bytes >= kMinBufferBytes; };
  parts_.registry.on_change({"maxclients"}, [this, &options, former = options.maxclients]() mutable -> Result<> {
    const size_t needed = node_.server().connections().size() + kSpareClients;
    if (options.replicate_settings && options.maxclients < std::min<size_t>(former, needed))
      return too_low(std::to_string(needed));
    former = options.maxclients;
    return {};
  });
  for (const char* option : {"maxmemory-clients", "maxmemory"}) {
    require(option, "1mb for all clients", [&options] {
      const uint64_t bytes = client_memory_limit(options);
      return bytes == 0 || bytes >= kMinClientMemory;
    });
  }
  require("client-output-buffer-limit", "64kb", [&options, is_enough] {
    return std::ranges::all_of(options.client_output_buffer_limit, [&](const config::OutputBufferLimit& limit) {
      return is_enough(limit.hard_bytes) && is_enough(limit.soft_bytes);
    });
  });
}

void SettingsDriver::dataset_loaded() {
  starting_ = false;
  if (machine_.enabled() && !machine_.table().empty()) {
    log::notice("Changes of users and options in the dataset override the config files. SETTINGS LIST shows all {}.",
                machine_.table().size());
  }
  settle();
  node_.server().certificate_logins.retry();
}

// Options are not applied while a turn ends, because that reconfigures the server.
void SettingsDriver::end_turn() {
  if (table_due_) send_table();
  if (machine_.is_settled() || settles_soon_) return;
  settles_soon_ = node_.is_replica() ? machine_.has_postponed() : obstacle().empty();
  if (!settles_soon_ || node_.in_transaction()) {
    settles_soon_ = false;
    return;
  }
  node_.process().run_soon([this] {
    settles_soon_ = false;
    if (!node_.in_transaction()) settle();
  });
}

void SettingsDriver::tick() {
  constexpr Seconds kReviewPeriod{1};
  node_.server().certificate_logins.retry();
  if (machine_.table().empty() || node_.is_replica() || node_.in_transaction()) return;
  const Instant now = node_.server().now();
  if (now - reviewed_at_ < kReviewPeriod || !obstacle().empty()) return;
  reviewed_at_ = now;
  reread_files();
  send_now(machine_.review_files());
}

void SettingsDriver::settle() {
  reread_files();
  if (node_.is_replica()) {
    machine_.drop_postponed();
  } else if (!machine_.is_settled() && obstacle().empty()) {
    send_now(machine_.settle(node_.clock().wall_now()));
  }
  follow_users();
}

// --- The running configuration and the files.

settings::Subject SettingsDriver::subject_of_option(std::string_view name) const {
  const config::Option* option = parts_.registry.find(name);
  return {settings::Kind::option, option != nullptr ? option->name() : std::string(name)};
}

// A save reaches only some nodes, and some of those before the change or while they are behind. Their files would then differ,
// and the next start would mistake that for an edit.
bool SettingsDriver::is_exempt_from_saving(const settings::Subject& subject) const {
  return machine_.enabled() && machine_.follows(subject);
}

// A replica does not fail, because a tool that changes and saves every node may not have reached the primary yet.
Result<> SettingsDriver::check_saved(settings::Kind kind) {
  if (!machine_.enabled()) return {};
  const std::string_view subjects = kind == settings::Kind::user ? "users" : "options";
  reread_files();
  if (!parts_.options.appendonly && parts_.options.save.empty() && machine_.differs_from_disk(kind)) {
    return fail(
        "ERR With replicate-settings, changed {} are stored with the data, which this node does not save. Add the changes in SETTINGS LIST to the files of all nodes",
        subjects);
  }
  if (std::ranges::find(machine_.local(), kind, &settings::Subject::kind) == machine_.local().end()) return {};
  const std::string text = fmt::format(
      "With replicate-settings, {} that were changed on this node alone are not saved. Change them on a primary that accepts writes, or in the files",
      subjects);
  if (!node_.is_replica()) return fail("ERR {}", text);
  log::warning("{}.", text);
  return {};
}

// A masteruser that only a command has created must be replicated, or a restart would lose it.
bool SettingsDriver::is_group_wide(const settings::Subject& subject) const {
  if (subject.kind == settings::Kind::user) {
    return subject.name != access::kDefaultUser &&
           (subject.name != parts_.options.replication.primary_user || !files_.has_loaded_user(subject.name));
  }
  const config::Option* option = subject.kind == settings::Kind::option ? parts_.registry.find(subject.name) : nullptr;
  return option != nullptr && option->has(config::kGroupWide) && option->name() == subject.name;
}

settings::Value SettingsDriver::running(const settings::Subject& subject) const {
  if (subject.kind == settings::Kind::user) return setting_value(parts_.users.find(subject.name).get());
  return setting_value(*parts_.registry.find(subject.name));
}

Result<> SettingsDriver::apply(const settings::Subject& subject, const settings::Value& value) {
  if (subject.kind == settings::Kind::user) return apply_user(subject.name, value);
  if (!value) return fail("its lines in the config files are invalid");
  const std::string_view pair[] = {subject.name, value->front()};
  Result<> set = parts_.config.set(pair, false);
  if (set && !starting_) log::notice("The option {} is now {}.", subject.name, in_quotes(value->front()));
  return set;
}

Result<> SettingsDriver::apply_user(const std::string& name, const settings::Value& value) {
  access::Users& users = parts_.users;
  changed_users_.insert(name);
  if (!value) {
    users.remove(name);
    return {};
  }
  auto user = users.new_user(name, std::vector<std::string_view>(value->begin(), value->end()));
  // The error is not passed on, because it may quote a password's hash.
  if (!user) return fail("this version does not accept one of its rules");
  users.put(*std::move(user));
  return {};
}

void SettingsDriver::follow_users(server::Session& me) {
  if (changed_users_.empty()) return;
  server::drop_clients_of_removed(node_.server(), me);
  for (const std::string& name : std::exchange(changed_users_, {})) {
    const auto user = parts_.users.find(name);
    if (user == nullptr) continue;
    server::follow_changed_user(node_.server(), me, *user);
    drop_revoked_clients(*user, me);
  }
}

// A node that was behind may have accepted a password that had been revoked. CLIENT KILL through a proxy reaches only the
// primary, so a replica also disconnects the clients of a disabled user.
void SettingsDriver::drop_revoked_clients(const access::User& user, const server::Session& me) {
  const auto entry = machine_.table().find(user_subject(user.name()));
  if (entry == machine_.table().end()) return;
  // The limit keeps a time from a damaged file from overflowing.
  const Millis age =
      std::clamp<Millis>(node_.clock().wall_now() - entry->second.time, Millis(0), std::chrono::years(10));
  const Instant changed_at = node_.clock().now() - age + Millis(1);
  for (const auto& [id, connection] : node_.server().connections()) {
    if (connection->user.get() != &user || connection == &me || settings::may_log_in(user, connection->password_tag))
      continue;
    const bool came_later = connection->created > changed_at;
    if (came_later || (node_.is_replica() && !user.on())) connection->close_now();
  }
}

void SettingsDriver::follow_users() {
  if (changed_users_.empty()) return;
  server::Session no_client(0);
  follow_users(no_client);
}

// --- Commands.

SettingsDriver::Subjects SettingsDriver::recorded_by(const server::Session& session, std::string_view command,
                                                     std::span<const std::string_view> args) const {
  Subjects subjects;
  if (command == "config|set") {
    for (size_t i = 2; i < args.size(); i += 2) subjects.push_back(subject_of_option(args[i]));
  } else if (command == "acl|setuser") {
    subjects.push_back(user_subject(args[2]));
  } else if (command == "acl|deluser") {
    for (const std::string_view name : args.subspan(2)) subjects.push_back(user_subject(name));
  }
  std::erase_if(subjects, [&](const auto& subject) { return !machine_.records(subject, session.link != nullptr); });
  return subjects;
}

// Neither maxmemory nor the state of a cluster or of other sites keeps a primary from recording.
std::string_view SettingsDriver::obstacle() const {
  const WriteStatus status = node_.admission().write_status();
  if (starting_ || node_.loading()) return "it is loading its dataset";
  if (status.has(Obstacle::recovering)) return "it has restarted and is not yet confirmed as the primary";
  if (status.has(Obstacle::disk)) return "it cannot write to its disk";
  if (status.has(Obstacle::too_few_voters)) return "it has too few voters";
  if (status.has(Obstacle::min_replicas, Obstacle::isolated)) return "it has too few replicas";
  return pauses_stream(status) ? "its writes are paused" : "";
}

Result<> SettingsDriver::changed(Call& call, const Subjects& subjects) {
  Result<> replicated = subjects.empty() ? Result<>() : replicate(call, subjects);
  // The command may have set this option too.
  const bool turned_on = parts_.options.replicate_settings && !machine_.enabled();
  machine_.set_enabled(parts_.options.replicate_settings);
  if (const Subjects earlier = turned_on ? unrecorded_changes() : Subjects(); !earlier.empty())
    (void)replicate(call, earlier);
  return replicated;
}

// Returns what commands have changed while replicate-settings was off. From now on, no save would keep it.
SettingsDriver::Subjects SettingsDriver::unrecorded_changes() const {
  std::set<settings::Subject> subjects;
  for (const auto& [subject, value] : options_at_start_) {
    if (running(subject) != value) subjects.insert(subject);
  }
  std::vector<std::string> names = files_.loaded_users();
  for (const auto& [name, user] : parts_.users.table()) names.push_back(name);
  for (const std::string& name : names) {
    if (const settings::Subject subject = user_subject(name); running(subject) != loaded(subject))
      subjects.insert(subject);
  }
  std::erase_if(subjects,
                [this](const auto& subject) { return !machine_.follows(subject) || machine_.overrides(subject); });
  return {subjects.begin(), subjects.end()};
}

Result<> SettingsDriver::replicate(Call& call, const Subjects& subjects) {
  reread_files();
  if (node_.is_replica()) {
    machine_.changed_locally(subjects);
    return {};
  }
  const std::string_view reason = obstacle();
  if (reason.empty()) {
    send(call, machine_.record(subjects, call.session.user_name(), node_.clock().wall_now()));
    return {};
  }
  machine_.postpone(subjects, call.session.user_name());
  if (!machine_.enabled()) return {};
  return fail(
      "ERR The change is in effect on this node, but has not been replicated, because {}. It will be when the node "
      "accepts writes again, and is undone if the node restarts or is replaced before that",
      reason);
}

void SettingsDriver::reset(Call& call, const Subjects& subjects) { send(call, machine_.reset(subjects)); }

// The files may have been edited since the backup.
settings::Table SettingsDriver::restorable() const {
  settings::Table entries;
  for (auto [subject, entry] : restored_) {
    if (!machine_.follows(subject) || machine_.overrides(subject)) continue;
    entry.value = settings::with_edits(entry, loaded(subject));
    if (entry.value != running(subject)) entries.emplace(subject, std::move(entry));
  }
  return entries;
}

void SettingsDriver::restore(Call& call, const settings::Table& entries) {
  restored_.clear();
  reread_files();
  send(call, machine_.restore(entries, node_.clock().wall_now()));
}

// The changes are recorded first, while the formerly loaded file still shows which of the removed users were declared.
void SettingsDriver::users_reloaded(Call& call, const Subjects& changed) {
  if (!changed.empty()) (void)replicate(call, changed);  // The file keeps a change that has to be postponed.
  const WallTime now = node_.clock().wall_now();
  files_.note_acl_load(now);
  machine_.users_reloaded();
  if (node_.is_replica() || machine_.is_settled()) return;
  if (!obstacle().empty()) return machine_.postpone_edits();
  send(call, machine_.settle(now));
}

// --- Records.

void SettingsDriver::send(const settings::Changes& changes) {
  const std::string record = StreamRecord::begin(StreamRecord::Kind::setting_changes) + settings::encode(changes);
  const std::string_view ping[] = {"PING", record};
  node_.effects().push({Effect::kNoDb, ping}, Effects::Reach::all);
  node_.keys().add_dirty(1);
  if (!machine_.enabled()) return;
  for (const ReplicaRow& replica : node_.role_control().report().replicas) {
    if (replica.reads_settings) continue;
    log::warning(
        "The replica {}:{} ignores this change of users or options, because it runs Redis or Valkey. "
        "If it is promoted, it serves with its own.",
        replica.ip, replica.port);
  }
}

void SettingsDriver::send_now(const settings::Changes& changes) {
  if (changes.empty()) return;
  send(changes);
  node_.effects().flush();
  node_.server().request_turn_end();
}

// The change counts as a write of the client, for the reply gate and for WAIT.
void SettingsDriver::send(Call& call, const settings::Changes& changes) {
  send(changes);
  call.no_propagation();
}

bool SettingsDriver::apply_record(Call& call) {
  const auto record = StreamRecord::parse(call.args[1]);
  if (!record) return false;
  Result<> taken;
  if (record->kind == StreamRecord::Kind::setting_changes || record->kind == StreamRecord::Kind::settings_table) {
    // DEBUG LOADAOF must not take the users through their former states.
    if (call.origin == Origin::primary || starting_)
      taken = take_record(call, record->body, record->kind == StreamRecord::Kind::settings_table);
  } else if (record->kind != StreamRecord::Kind::event_classes) {
    return false;
  }
  call.monitored = true;  // The record may contain password hashes.
  taken ? call.reply.ok() : call.reply.error("ERR Bad data format: " + taken.error().text);
  follow_users();
  return true;
}

// A record that changes the table goes on to this node's AOF.
Result<> SettingsDriver::take_record(Call& call, std::string_view body, bool whole_table) {
  if (!starting_) reread_files();  // An AOF may have many records.
  if (whole_table) {
    auto table = settings::parse_table(body);
    if (!table) return std::unexpected(table.error());
    if (!machine_.replace(*std::move(table))) return {};
  } else {
    const auto changes = settings::parse_changes(body);
    if (!changes) return std::unexpected(changes.error());
    machine_.apply(*changes);
  }
  call.keys.add_dirty(1);
  return {};
}

// The replica may have run a version that ignores the changes. Without replicate-settings, the stream stays as it is.
void SettingsDriver::replica_synced() {
  table_due_ = machine_.enabled() || !machine_.table().empty();
  if (table_due_) node_.server().request_turn_end();
}

void SettingsDriver::send_table() {
  if (node_.is_replica() || !parts_.stream.listening()) {
    table_due_ = false;
    return;
  }
  const WriteStatus status = node_.admission().write_status();
  if (node_.in_transaction() || node_.effects().envelope_open() || pauses_stream(status) ||
      status.has(Obstacle::loading, Obstacle::recovering)) {
    return;
  }
  const settings::Table& table = machine_.table();
  table_due_ =
      !parts_.stream.feed_ping(StreamRecord::begin(StreamRecord::Kind::settings_table) + settings::encode(table));
}

// A restore, or a load that has failed, must not bring back a revoked user.
void SettingsDriver::load(const settings::Table& table, LoadKind kind) {
  restored_ = kind == LoadKind::restore ? table : settings::Table();
  if (const size_t count = restorable().size(); count > 0) {
    log::warning(
        "The restored file has changes of users and options that this group does not have ({} in all). If you are rebuilding a lost group, SETTINGS RESTORE applies them.",
        count);
  }
  if (kind != LoadKind::full_sync && !starting_) return;
  reread_files();
  machine_.replace(table);
  follow_users();
}

}  // namespace holdfast::node
