#include "sentinel/cli/init_plan.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

class Planner {
 public:
  Planner(const Request& request, const InitFacts& facts)
      : request_(request),
        facts_(facts),
        present_(services_to_init(request, facts)),
        files_(password_files_to_init(request, facts)) {}

  Result<InitPlan> plan() {
    if (retires_host(request_, facts_)) return retire();
    Result<> valid = choose_group();
    if (valid && is_member()) valid = check_data();
    if (valid) valid = check_other_groups();
    if (!valid) return std::unexpected(valid.error());
    check_names();
    plan_passwords();
    if (auto shared = check_app_password(); !shared) return std::unexpected(shared.error());
    for (const auto& [path, text] : facts_.tls_files) write(path, text);
    for (const Service& service : present_) {
      if (auto planned = plan_service(service); !planned) return std::unexpected(planned.error());
      if (auto free = check_ports(service, plan_.services.back()); !free) return std::unexpected(free.error());
    }
    if (is_member() && request_.has_tls()) plan_local_clients();
    check_other_nodes();
    if (!is_archive()) update_archivers();
    if (plan_.files.empty() && plan_.actions.empty()) plan_.concerns.clear();
    return plan_;
  }

 private:
  bool is_member() const { return request_.command == Command::init_member; }
  bool is_archive() const { return request_.command == Command::init_archive; }
  bool is_new() const { return !is_recommended(present_.back()); }
  UnitState state_of(const Service& service) const { return found_in(facts_.units, service.unit); }

  template <class... Args>
  void concern(fmt::format_string<Args...> format, Args&&... args) {
    plan_.concerns.push_back(fmt::format(format, std::forward<Args>(args)...));
  }

  void write(const std::string& path, const std::string& text) {
    if (!facts_.files.contains(path) || facts_.files.at(path) != text) plan_.files[path] = text;
  }

  // The node stops first, so that its sentinel can vote in the handover.
  InitPlan retire() {
    for (auto service = present_.rbegin(); service != present_.rend(); ++service) {
      const UnitState state = state_of(*service);
      if (state.active || state.enabled) plan_.actions.push_back({UnitAction::Kind::disable, *service});
    }
    if (plan_.actions.empty()) return plan_;
    group_ = present_.front().group();
    for (const std::string& unit : update_archivers()) {
      plan_.warnings.push_back(fmt::format(
          "{} keeps running here. Before you remove this host, run 'holdfast init archive' on another.", unit));
    }
    concern("This host is not among the new members, so it leaves the group. Its services stop, and its data stays.");
    if (facts_.stop_obstacle) concern("No host should be stopped now. {}", *facts_.stop_obstacle);
    return plan_;
  }

  Result<> choose_group() {
    group_ = is_archive() && request_.group.empty() ? group_to_archive(present_.back()) : request_.group;
    for (const Service& service : present_) {
      const std::string configured = service.group();
      if (!is_recommended(service)) {
        if (is_client(service.role) || configured.empty()) continue;
        return fail("{} joins a group without using {}, so init cannot maintain it. Edit its group-members yourself.",
                    service.config_file, kPasswordFile);
      }
      if (!group_.empty() && group_ != configured) {
        return fail("{} belongs to the group {}. {}", service.config_file, printable(configured),
                    service.role != Role::proxy ? "Leave out --group, or move that file away to start again."
                                                : "To add a proxy for another group, give it another --port.");
      }
      group_ = configured;
    }
    if (group_.empty() && !is_member() && files_.are_shared()) group_ = local_node(facts_).config.value("group-name");
    if (group_.empty()) group_ = default_group_name();
    return {};
  }

  // A host has one set of TLS files, and a member has no password files of its own.
  Result<> check_other_groups() const {
    for (const auto& [path, text] : facts_.tls_files) {
      if (files_.are_shared() || !facts_.files.contains(path) || facts_.files.at(path) == text) continue;
      if (present_.back().config.value("tls-cert-file") == kCertificateFile) continue;
      return fail("Another group on this host uses {}. Give both groups the same TLS files.", path);
    }
    const access::Passwords installed = found_in(facts_.passwords, kPasswordFile);
    if (!is_member() || !is_new() || facts_.new_password.empty() || facts_.new_password == installed) return {};
    for (const Service& client : recommended_clients(facts_)) {
      if (!password_files_of(client).are_shared() || lists_any_of(client, request_.operands)) continue;
      return fail(
          "{} serves other members with the password in {}. Disable it and move {} away, and set it up again after this member.",
          client.unit, kPasswordFile, client.config_file);
    }
    return {};
  }

  Result<> check_data() {
    const Service& node = present_.back();
    if (!is_new()) {
      if (!request_.cache || !node.config.enables("strict-mode")) return {};
      return fail("This member already runs in strict mode, which init does not change. Leave out --cache, or edit {}.",
                  node.config_file);
    }
    const bool has_aof = facts_.data_files.contains("appendonlydir"), has_rdb = facts_.data_files.contains("dump.rdb");
    if (request_.cache ? has_aof : has_rdb && !has_aof) {
      return fail("The data in {} is in {}, which the new configuration would not load. {}", node.directory,
                  request_.cache ? "an AOF" : "dump.rdb",
                  request_.cache
                      ? "Stop the node and empty that directory, or leave out --cache."
                      : "Run CONFIG SET appendonly yes on the node first, or stop it and empty that directory.");
    }
    if (has_aof || has_rdb || state_of(node).active) {
      concern("This host already has a node with data in {}. If the group chooses another primary, that replaces it.",
              node.directory);
    }
    return {};
  }

  void check_names() {
    const std::vector<std::string>& hosts = request_.operands;
    const std::vector<std::string> before = is_new() ? std::vector<std::string>() : listed_members(present_[0].config);
    if (std::ranges::is_permutation(before, hosts)) return;
    std::vector<std::string> own;
    size_t kept = 0;
    for (const std::string& host : hosts) {
      const bool was_listed = std::ranges::find(before, host) != before.end();
      kept += was_listed ? 1 : 0;
      if (facts_.own_names.contains(host)) own.push_back(host);
      if (!was_listed && facts_.unresolved_names.contains(host)) {
        concern("The name {} does not resolve. Check its spelling, or add it to DNS or /etc/hosts.", host);
      }
    }
    if (is_archive() && !before.empty() && kept == 0) {
      concern("{} now archives {}. If the new names are another group, the present one would no longer have a backup.",
              present_[0].unit, fmt::join(before, ", "));
    } else if (!is_member() && !before.empty() && kept == 0) {
      concern(
          "{} now serves {}. If the new names are another group, its clients would use that group's data. To add a proxy for another group, give it another --port.",
          present_[0].unit, fmt::join(before, ", "));
    }
    if (!is_member()) return;
    if (own.empty())
      concern("None of the members is an address of this host. List this host too, unless it is behind NAT.");
    if (own.size() > 1) concern("{} are the same host, but each member needs its own.", fmt::join(own, " and "));
    if (facts_.group_serves && !before.empty() && 2 * kept <= before.size()) {
      concern(
          "The new list keeps only {} of {} members, so the group could lose its majority. Replace fewer at a time.",
          kept, before.size());
    }
  }

  bool members_accept(const access::Passwords& app_passwords) const {
    return std::ranges::any_of(facts_.other_nodes,
                               [&](const Probe& node) { return accepts_app_password(node, app_passwords); });
  }

  // The derived files follow a corrected password. They stay if the group's password has merely changed since, which is the case
  // if the file has been edited, or if the running members still accept this host's password for applications.
  void plan_passwords() {
    const access::Passwords before = found_in(facts_.passwords, files_.admin);
    const bool given = !facts_.new_password.empty() && facts_.new_password != before;
    const access::Passwords& password = given ? facts_.new_password : before;
    if (given) write(files_.admin, fmt::format("{}\n", fmt::join(password, "\n")));
    const bool replaces = given && !before.empty() && std::ranges::find_first_of(before, password) == before.end();
    if (replaces) concern("The new password replaces the one in {}.", files_.admin);
    const bool corrects = replaces && !members_accept(found_in(facts_.passwords, files_.app));
    for (const auto& [path, purpose] : {std::pair(files_.app, "app"), std::pair(files_.http, "http")}) {
      access::Passwords derived = found_in(facts_.passwords, path);
      if (is_archive() && path == files_.app && derived.empty()) continue;
      if (derived.empty() || (corrects && derived == access::Passwords{derived_password(before[0], group_, purpose)})) {
        if (!derived.empty()) concern("The password in {} is derived from it, and changes too.", path);
        derived = {derived_password(password.at(0), group_, purpose)};
        write(path, derived[0] + "\n");
      }
      if (path == files_.app) app_passwords_ = derived;
    }
  }

  // A member with another password for applications would lock them all out once it became the primary.
  Result<> check_app_password() {
    if (is_archive()) return {};
    const bool is_derived = plan_.files.contains(files_.app);
    const Service& last = present_.back();
    ConfigText updated = last.config;
    set_app_passwords(updated, app_passwords_);
    if (!is_derived && !is_new() && updated.text() == last.config.text()) return {};
    if (members_accept(app_passwords_)) return {};
    const auto& nodes = facts_.other_nodes;
    const auto other = std::ranges::find_if(nodes, [](const Probe& node) { return app_hashes(node).has_value(); });
    if (other == nodes.end()) {
      const auto lacking = std::ranges::find_if(nodes, lacks_app_user);
      if (lacking == nodes.end() || !is_new()) return {};
      plan_.warnings.push_back(fmt::format("{} has no user '{}'. To add it, run 'holdfast init member' there.",
                                           lacking->server.member, kAppUser));
      return {};
    }
    const std::string cause = fmt::format("The user '{}' has another password on {}", kAppUser, other->server.member);
    const std::string remedy = fmt::format(
        "Copy {} and {} from there{}, give them to the user {}, and run init again. If you have created '{}' yourself, put its password in {} instead.",
        kAppPasswordFile, kHttpPasswordFile,
        files_.are_shared() ? "" : fmt::format(" to {} and {}", files_.app, files_.http), kServiceUser, kAppUser,
        files_.app);
    if (!is_member()) {
      plan_.warnings.push_back(fmt::format("{}. {}", cause, remedy));
    } else if (is_derived) {
      return fail("{}, so this member would reject the applications. {}", cause, remedy);
    } else {
      concern("{}, so applications could log in to only some of the members. {} may hold both passwords.", cause,
              files_.app);
    }
    return {};
  }

  ConfigText fresh_config(const Service& present) {
    if (!is_unused(present, facts_)) {
      const std::string backup = present.config_file + ".before-init";
      concern("{} has been edited. It will be replaced, and saved as {}.", present.config_file, backup);
      write(backup, facts_.files.at(present.config_file));
    }
    ConfigText config = recommended_config(present.role, group_, request_.cache);
    if (present.role == Role::node) declare_app_user(config);
    if (!is_client(present.role)) return config;
    config.set("sentinel-pass-file", {files_.admin});
    config.set("masterauth-file", {files_.admin});
    config.set("http-password-file", {files_.http});
    if (present.role == Role::proxy) config.set("port", {instance_of(present)});
    if (facts_.used_ports.contains(config.port("http-port")) && !state_of(present).active) {
      plan_.warnings.push_back(fmt::format("Port {} is in use, so this {} has no HTTP port. Set one in {}.",
                                           config.value("http-port"), noun_of(present.role), present.config_file));
      config.remove("http-port");
    }
    return config;
  }

  bool inherits_tls(const Service& service) const {
    if (!is_client(service.role) || !files_.are_shared() || service.config.has("tls-cert-file")) return false;
    std::vector<Service> others = recommended_services(is_archive() ? Role::proxy : Role::archive, facts_);
    others.push_back(local_node(facts_));
    return std::ranges::any_of(others, [&](const Service& other) {
      return other.group() == group_ && password_files_of(other).are_shared() &&
             other.config.enables("tls-replication") && other.config.value("tls-cert-file") == kCertificateFile;
    });
  }

  // An archiver that kept the former members or credentials would stop recording, long after this command has succeeded. It
  // is not among the plan's services, because their check would make the members depend on the store. Returns the running ones.
  std::vector<std::string> update_archivers() {
    std::vector<std::string> units;
    for (Service archiver : recommended_services(Role::archive, facts_)) {
      if (archiver.group() != group_ || password_files_of(archiver).admin != files_.admin) continue;
      if (!lists_any_of(archiver, request_.operands) && !lists_any_of(archiver, listed_members(present_[0].config)))
        continue;
      const std::string before = archiver.config.text();
      set_members(archiver.config, Role::archive, request_.operands);
      if (request_.has_tls() && !retires_host(request_, facts_)) enable_tls(archiver.config, Role::archive);
      const bool changes = archiver.config.text() != before;
      if (changes) write(archiver.config_file, archiver.config.text());
      const UnitState state = state_of(archiver);
      if (!state.active) continue;
      units.push_back(archiver.unit);
      if (changes || state.outdated) plan_.actions.push_back({UnitAction::Kind::restart, archiver});
    }
    return units;
  }

  Result<> plan_location(const Service& present, Service& wanted) {
    const std::string former = is_recommended(present) ? present.config.value("archive-to") : "";
    auto planned = plan_archive(request_, facts_.archive, former, wanted);
    if (!planned) return std::unexpected(planned.error());
    plan_.archive = *std::move(planned);
    std::ranges::copy(plan_.archive.concerns, std::back_inserter(plan_.concerns));
    if (plan_.archive.rclone_config) plan_.files[kRcloneConfigFile] = *plan_.archive.rclone_config;
    if (plan_.archive.replaces_remote) {
      write(fmt::format("{}.before-init", kRcloneConfigFile), facts_.archive.installed_rclone_config);
    }
    return {};
  }

  // This host's backups and proxy also connect to the nodes. The proxy cannot change yet, because the primary may be without TLS.
  void plan_local_clients() {
    if (!facts_.files.contains(kBackupSettingsFile)) {
      write(kBackupSettingsFile, fmt::format("OPTIONS='--tls --cacert {} --cert {} --key {}'\n", kAuthorityFile,
                                             kCertificateFile, kKeyFile));
    } else if (!present_.back().config.enables("tls-replication")) {
      plan_.warnings.push_back(fmt::format("Backups now need TLS. Check the OPTIONS in {}.", kBackupSettingsFile));
    }
    const Service proxy = proxy_to_init({.operands = request_.operands, .group = group_}, facts_);
    if (!is_recommended(proxy) || !password_files_of(proxy).are_shared() || proxy.config.enables("tls-replication"))
      return;
    plan_.warnings.push_back(
        fmt::format("{} does not use TLS yet. Once all members do, run on this host: holdfast init proxy {}",
                    proxy.unit, fmt::join(request_.operands, " ")));
  }

  // The files of 0.5.0 have no user for applications. Adding it restarts the node, which must not happen while members change.
  void add_missing_app_user(ConfigText& node, const Service& present) {
    if (!node.all({"user", kAppUser}).empty() || node.has("aclfile")) return;
    const bool was_removed = has_app_user_comment(node);
    if (was_removed && !plan_.files.contains(files_.app) && !members_accept(app_passwords_)) return;
    if (std::ranges::is_permutation(listed_members(present.config), request_.operands)) return declare_app_user(node);
    plan_.warnings.push_back(fmt::format(
        "This member has no user '{}'. To add it, run this command again once the group is complete.", kAppUser));
  }

  // A user that was created with ACL SETUSER is in no file, and may have fewer permissions than the one that init declares.
  void check_custom_app_user(const Service& present, const Service& wanted) {
    if (wanted.config.all({"user", kAppUser}).empty()) return;
    if (is_recommended(present) && !present.config.all({"user", kAppUser}).empty()) return;
    std::vector<Probe> nodes = facts_.other_nodes;
    if (facts_.own_node) nodes.push_back(*facts_.own_node);
    const auto custom = std::ranges::find_if(nodes, has_custom_app_user);
    if (custom == nodes.end()) return;
    concern(
        "The user '{0}' has its own permissions on {1}. On this member, it would get all keys and all but the administrative commands. To keep its permissions, declare it with a 'user {0}' line in {2}{3}.",
        kAppUser, custom->server.member, wanted.config_file, is_new() ? " after init, and restart the node" : " first");
  }

  Result<> plan_service(const Service& present) {
    Service wanted = present;
    if (!is_recommended(present)) wanted.config = fresh_config(present);
    set_members(wanted.config, wanted.role, request_.operands);
    if (request_.has_tls() || inherits_tls(wanted)) enable_tls(wanted.config, wanted.role);
    if (wanted.role == Role::node) {
      add_missing_app_user(wanted.config, present);
      check_custom_app_user(present, wanted);
      set_app_passwords(wanted.config, app_passwords_);
    }
    if (is_archive()) {
      if (auto planned = plan_location(present, wanted); !planned) return planned;
    }
    const bool changes = wanted.config.text() != present.config.text();
    if (changes) write(wanted.config_file, wanted.config.text());
    plan_.services.push_back(wanted);
    plan_action(present, wanted, changes || plan_.archive.drop_in.has_value());
    return {};
  }

  void plan_action(const Service& present, const Service& wanted, bool changes) {
    const UnitState state = state_of(present);
    const bool is_node = wanted.role == Role::node;
    if (!state.active || !(state.outdated || (is_node ? node_must_restart(present, wanted) : changes))) {
      if (!state.active || !state.enabled) plan_.actions.push_back({UnitAction::Kind::start, wanted});
      return;
    }
    const bool reloads = wanted.role == Role::proxy && is_recommended(present);
    plan_.actions.push_back({reloads ? UnitAction::Kind::reload : UnitAction::Kind::restart, wanted});
    if (!is_node) return;
    if (facts_.stop_obstacle)
      concern("The node must restart, but no host should be stopped now. {}", *facts_.stop_obstacle);
    if (facts_.group_serves && wanted.config.enables("tls-replication") && !present.config.enables("tls-replication")) {
      concern("Members with TLS cannot reach those without it, so clients may fail until all hosts have it.");
    }
  }

  // A node uses the list of members only to recognize its own group, for which one common entry is enough. It therefore keeps
  // running while a member is replaced, when the group can least afford to lose another.
  static bool node_must_restart(const Service& present, const Service& wanted) {
    const std::vector<std::string> before = listed_members(present.config), after = listed_members(wanted.config);
    if (std::ranges::find_first_of(before, after) == before.end()) return true;
    ConfigText relisted = present.config;
    set_members(relisted, Role::node, after);
    return relisted.text() != wanted.config.text();
  }

  Result<> check_ports(const Service& present, const Service& wanted) const {
    const std::vector<uint16_t> own = state_of(present).active ? present.listening_ports() : std::vector<uint16_t>();
    for (const uint16_t port : wanted.listening_ports()) {
      if (wanted.role == Role::proxy && port == kNodePort && lists_this_host(request_.operands, facts_)) {
        return fail("This host is a member, so its node needs port {}. Give the proxy another one, such as --port {}.",
                    port, kSecondProxyPort);
      }
      if (!facts_.used_ports.contains(port) || std::ranges::find(own, port) != own.end()) continue;
      return fail("The {} needs port {}, but another program listens there. 'ss -ltnp sport = {}' names it. {}",
                  noun_of(wanted.role), port, port,
                  wanted.role == Role::proxy ? "Stop it, or use --port." : "Stop it, or give it another port.");
    }
    return {};
  }

  // Returns whether the plan changes what this host presents to the other members, or which of them it trusts.
  bool changes_credentials() const {
    const auto is_written = [&](const char* path) { return plan_.files.contains(path); };
    return is_new() ||
           std::ranges::any_of(std::array{files_.admin.c_str(), kCertificateFile, kKeyFile, kAuthorityFile},
                               is_written) ||
           plan_.services.back().config.enables("tls-replication") != present_.back().config.enables("tls-replication");
  }

  bool replaces_tls_files() const {
    return std::ranges::any_of(facts_.tls_files, [&](const auto& file) {
      return plan_.files.contains(file.first) && facts_.files.contains(file.first);
    });
  }

  // Returns whether the new TLS files of a proxy or an archiver replace those of another service on this host.
  bool check_shared_tls_files() {
    if (is_member() || !replaces_tls_files()) return false;
    std::vector<std::string> units;
    if (node_uses_tls_files(facts_)) units.push_back(local_node(facts_).unit);
    for (const Service& client : recommended_clients(facts_)) {
      if (client.unit != present_.back().unit && uses_tls_files(client, facts_)) units.push_back(client.unit);
    }
    if (!units.empty()) concern("The new TLS files also apply to {}.", fmt::join(units, " and "));
    return !units.empty();
  }

  void save_tls_files() {
    for (const auto& [path, text] : facts_.tls_files) {
      if (!plan_.files.contains(path) || !facts_.files.contains(path)) continue;
      concern("{0} will be replaced, and saved as {0}.before-init.", path);
      write(path + ".before-init", facts_.files.at(path));
    }
  }

  void check_other_nodes() {
    const std::vector<Probe>& nodes = facts_.other_nodes;
    const auto accepting = std::ranges::find(nodes, Fault::none, &Probe::fault);
    const bool is_shut_out = std::ranges::find(nodes, Fault::closed, &Probe::fault) != nodes.end();
    // One member that rejects a renewed certificate is enough, because it may be the primary.
    const bool renews = replaces_tls_files() && present_.back().config.enables("tls-replication");
    const bool blames_this_host = (accepting == nodes.end() && changes_credentials()) || (renews && is_shut_out);
    for (const Probe& node : nodes) {
      if (node.fault != Fault::wrong_password && node.fault != Fault::closed) continue;
      const Explanation trouble = explain(node, "");
      (blames_this_host ? plan_.concerns : plan_.warnings)
          .push_back(trouble.cause + " " +
                     (node.fault == Fault::closed ? trouble.next_step : "All hosts need the same one."));
    }
    if (check_shared_tls_files() || (blames_this_host && is_shut_out)) save_tls_files();
    if (accepting != nodes.end() && is_member() && is_new() && is_strict(*accepting) == request_.cache) {
      concern("{} is {}a cache, and all members must be alike. {} --cache.", accepting->server.member,
              request_.cache ? "not " : "", request_.cache ? "Leave out" : "Add");
    }
  }

  const Request& request_;
  const InitFacts& facts_;
  const std::vector<Service> present_;
  const PasswordFiles files_;
  std::string group_;
  access::Passwords app_passwords_;
  InitPlan plan_;
};

}  // namespace

Result<InitPlan> plan_init(const Request& request, const InitFacts& facts) { return Planner(request, facts).plan(); }

}  // namespace holdfast::sentinel::cli
