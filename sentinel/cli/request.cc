#include "sentinel/cli/request.h"

#include <algorithm>
#include <initializer_list>
#include <optional>
#include <set>
#include <variant>

#include "common/base/member_address.h"
#include "common/base/text.h"
#include "common/config/registry.h"
#include "common/fs/shell_path.h"
#include "sentinel/cli/terminal_text.h"

namespace holdfast::sentinel::cli {

namespace {

struct CommandRow {
  Command command;
  std::string_view name, operands, summary, description;
};

// deploy/package/manuals and deploy/package/completion read the help, so keep its layout.
constexpr CommandRow kCommandRows[] = {
    {Command::dev, "dev", "", "run three members and a proxy on this machine",
     "Runs three members and a proxy on loopback until you press Ctrl-C. It needs\n"
     "neither root nor a password, and restarts the processes that you kill."},
    {Command::init_member, "init member", "HOST...", "set up this host as one of these members",
     "Writes the recommended files to /etc/holdfast, checks them, and starts a node\n"
     "and a sentinel. Run it as root on every member, with the same hosts and password.\n"
     "To add, remove or replace a member, run it with the new list on the host that\n"
     "leaves, on the new host, and then on the other members, one at a time."},
    {Command::init_proxy, "init proxy", "HOST...", "set up a proxy for the group with these members",
     "Writes the recommended files to /etc/holdfast, checks them, and starts a proxy\n"
     "for the applications on this host. Run it as root, and again when the members\n"
     "have changed. The proxy has port 6379, or 7379 on a member's host."},
    {Command::init_archive, "init archive", "LOCATION HOST...", "set up a continuous backup of the group",
     "Starts an archiver on this host, which stores every write of the group with these\n"
     "members. LOCATION is a directory, or an rclone remote such as store:backups/shop.\n"
     "Run it as root, on one host, and again when the members have changed."},
    {Command::status, "status", "", "show whether the group is healthy, degraded or down",
     "Shows the group's health, its members and its last changes of primary.\n"
     "The exit status is 0 if the group is healthy, 1 if it is degraded, 2 if it is\n"
     "down, and 3 if its health is unknown."},
    {Command::top, "top", "[MEMBER]", "show the busiest keys, commands and clients",
     "Shows the keys, commands and clients that take the most CPU time and bytes, on\n"
     "all members or on this one. On a terminal, it refreshes until you press Ctrl-C.\n"
     "Otherwise, and with --json or --duration, it prints one report."},
    {Command::switchover, "switchover", "[MEMBER]", "make another member the primary",
     "Hands the primary's role to this member, or to the best replica, without losing\n"
     "a write. Returns once the new primary accepts writes."},
    {Command::recover, "recover", "", "restart a group that waits for lost members",
     "Continues with the members that remain when the group cannot recover by itself.\n"
     "It explains which writes would be lost, and asks first."},
    {Command::memory, "memory", "[MEMBER]", "show what fills the memory of a node",
     "Shows the memory by key prefix and type, the largest keys, and what is not data.\n"
     "It analyzes this member, or else a replica, or the primary if no replica is up."},
    {Command::doctor, "doctor", "", "check this host and its connections to the members",
     "Checks this host's services, config files and disks, and its connection to every\n"
     "member. The exit status is 1 if it finds a problem."},
    {Command::backup_list, "backup list", "[LOCATION]", "show the times that can be restored",
     "Shows the archive's restorable periods, gaps and flushes. LOCATION is a directory\n"
     "or an rclone remote. The default is that of this host's archiver."},
    {Command::backup_verify, "backup verify", "[LOCATION]", "check every file of the archive",
     "Reads every file of the archive. If one is damaged or missing, it shows what can\n"
     "still be restored, and the exit status is 1."},
    {Command::backup_restore, "backup restore", "[LOCATION]", "bring back keys as they were at any second",
     "Copies keys from the archive into the running group, as they were at --at or\n"
     "--before-flush. It first shows what it would change, and asks. It never deletes a\n"
     "key, and you can safely repeat it. This host needs memory for the whole dataset."},
};

using CommandSet = uint32_t;

constexpr CommandSet set_of(std::initializer_list<Command> commands) {
  CommandSet set = 0;
  for (const Command command : commands) set |= CommandSet{1} << static_cast<unsigned>(command);
  return set;
}

constexpr CommandSet kInit = set_of({Command::init_member, Command::init_proxy, Command::init_archive});
constexpr CommandSet kRestore = set_of({Command::backup_restore});
constexpr CommandSet kBackup = kRestore | set_of({Command::backup_list, Command::backup_verify});
constexpr CommandSet kQueries =
    set_of({Command::status, Command::switchover, Command::recover, Command::doctor, Command::top, Command::memory});

struct OptionRow {
  std::string_view name, value;
  CommandSet commands;
  std::variant<bool Request::*, std::string Request::*, uint16_t Request::*, int64_t Request::*,
               std::optional<int64_t> Request::*, std::vector<std::string> Request::*, std::set<int> Request::*>
      field;
  std::string_view help;

  bool applies_to(Command command) const { return (commands & set_of({command})) != 0; }
  bool is_repeatable() const {
    return std::holds_alternative<std::vector<std::string> Request::*>(field) ||
           std::holds_alternative<std::set<int> Request::*>(field);
  }
};

constexpr OptionRow kOptionRows[] = {
    {"--cache", "", set_of({Command::dev, Command::init_member}), &Request::cache,
     "evict keys when memory is full, and save nothing"},
    {"--port", "PORT", set_of({Command::dev}), &Request::port, "the proxy's port (7379); the next 13 are used too"},
    {"--port", "PORT", set_of({Command::init_proxy}), &Request::port, "the proxy's port"},
    {"--dir", "DIR", set_of({Command::dev}), &Request::directory, "keep the data and server logs in this directory"},
    {"--watch", "", set_of({Command::status}), &Request::watch, "refresh until you press Ctrl-C"},
    {"--json", "", set_of({Command::status}), &Request::json, "print JSON, the same as /api/v1/status"},
    {"--history", "", set_of({Command::status}), &Request::history,
     "show one sentinel's last failovers in full detail"},
    {"--wait", "", set_of({Command::status}), &Request::wait, "exit with 0 once any one host may be stopped"},
    {"--timeout", "SECONDS", set_of({Command::status}), &Request::timeout_seconds, "limit --wait to this time"},
    {"--duration", "SECONDS", set_of({Command::top}), &Request::duration_seconds,
     "measure for this time (3), and print one report"},
    {"--watch", "", set_of({Command::top}), &Request::watch, "print a report every second until you press Ctrl-C"},
    {"--json", "", set_of({Command::top}), &Request::json, "print JSON"},
    {"--sort", "cpu|bytes", set_of({Command::top}), &Request::sort, "rank by only one of them"},
    {"--count", "ROWS", set_of({Command::top}), &Request::count, "show this many rows in each list, up to 64"},
    {"--node", "HOST[:PORT]", set_of({Command::top, Command::memory}), &Request::node,
     "ask only this node, and no sentinel"},
    {"--keep-days", "DAYS", set_of({Command::init_archive}), &Request::keep_days,
     "keep this many days (7); 0 keeps everything"},
    {"--json", "", set_of({Command::backup_list}), &Request::json, "print JSON"},
    {"--at", "TIME", kRestore, &Request::at, "'2027-01-03 09:41 +01:00', '10 minutes ago' or latest"},
    {"--before-flush", "", kRestore, &Request::before_flush, "just before the last flush, or the last one up to --at"},
    {"--branch", "ID", kRestore, &Request::branch, "choose among several recordings of that time"},
    {"--keys", "PATTERN", kRestore, &Request::keys, "only the keys that match, as in 'cart:*'; repeatable"},
    {"--db", "NUMBER", kRestore, &Request::databases, "only the keys in this database; repeatable"},
    {"--replace", "", kRestore, &Request::replace, "overwrite the keys that exist"},
    {"--suffix", "TEXT", kRestore, &Request::suffix, "if a key has another value now, add this to its name"},
    {"--renew-ttl", "", kRestore, &Request::renew_ttl, "give keys the time to live that they had then"},
    {"--ignore-maxmemory", "", kRestore, &Request::ignore_maxmemory, "continue even if the target must evict keys"},
    {"--into", "HOST[:PORT]", kRestore, &Request::into, "copy to this server instead of the group's primary"},
    {"--output", "FILE", kRestore, &Request::output, "write an RDB file instead"},
    {"--output-aof", "DIR", kRestore, &Request::output_aof, "write an AOF directory instead"},
    {"--rclone-config", "FILE", kBackup | set_of({Command::init_archive}), &Request::rclone_config,
     "rclone's config file, which defines the remote"},
    {"--yes", "", kInit | kRestore | set_of({Command::recover}), &Request::yes, "continue without asking"},
    {"--rdb", "FILE", set_of({Command::memory}), &Request::rdb, "analyze this RDB file instead of a node"},
    {"--count", "ROWS", set_of({Command::memory}), &Request::count, "show this many prefixes (20)"},
    {"--json", "", set_of({Command::memory}), &Request::json, "print JSON, with up to 1000 prefixes"},
    {"--group", "NAME", kInit, &Request::group, "the group's name (mymaster)"},
    {"--group", "NAME", kQueries | kBackup, &Request::group, "the group, if there are several"},
    {"--config", "FILE", kQueries | kBackup, &Request::config, "use this config file instead of the installed ones"},
    {"--host", "HOST[:PORT]", kQueries | kRestore, &Request::host, "ask this sentinel"},
    {"--password-file", "FILE", kInit | kQueries | kRestore, &Request::password_file,
     "read the password from this file"},
    {"--generate-password", "", set_of({Command::init_member}), &Request::generate_password,
     "generate the password if this host has none"},
    {"--ask-password", "", kInit, &Request::ask_password, "ask for the password although this host has one"},
    {"--tls-cert", "FILE", kInit | kQueries | kRestore, &Request::tls_cert, "use TLS, with this certificate"},
    {"--tls-key", "FILE", kInit | kQueries | kRestore, &Request::tls_key, "its private key"},
    {"--tls-ca", "FILE", kInit | kQueries | kRestore, &Request::tls_ca,
     "the authority that has signed all certificates"},
    {"--tls-verify-names", "", kQueries | kRestore, &Request::tls_verify_names,
     "require that certificates name their hosts"},
};

std::string with_suffix(std::string_view name, std::string_view suffix) {
  return suffix.empty() ? std::string(name) : fmt::format("{} {}", name, suffix);
}

std::string general_help() {
  std::string text =
      "Usage: holdfast COMMAND [OPTION]...\n\n"
      "Sets up and operates a Holdfast group. It finds this host's config files, and\n"
      "reads the password file itself.\n\n";
  for (const CommandRow& row : kCommandRows) {
    constexpr size_t kWidth = 21;
    std::string usage = with_suffix(row.name, row.operands);
    if (usage.size() >= kWidth) usage += "\n" + std::string(kWidth + 2, ' ');
    text += fmt::format("  {:<{}}{}\n", usage, kWidth, row.summary);
  }
  return text + "\n'holdfast COMMAND --help' explains a command, and 'holdfast --version' shows the\nversion.\n";
}

std::string help_of(const CommandRow& command) {
  std::string text = fmt::format("Usage: holdfast {} [OPTION]...\n\n{}\n\n",
                                 with_suffix(command.name, command.operands), command.description);
  for (const OptionRow& row : kOptionRows) {
    if (row.applies_to(command.command))
      text += fmt::format("  {:<23}{}\n", with_suffix(row.name, row.value), row.help);
  }
  return text;
}

std::string_view first_word(std::string_view name) { return name.substr(0, name.find(' ')); }

// Returns the words that can follow this one in a command's name, as "member" follows "init".
std::set<std::string_view> second_words(std::string_view first) {
  std::set<std::string_view> words;
  for (const CommandRow& row : kCommandRows) {
    if (row.name != first && first_word(row.name) == first) words.insert(row.name.substr(first.size() + 1));
  }
  return words;
}

// Returns " Did you mean '<prefix><name>'?" for a name that resembles `word`, or "".
std::string suggestion(std::string_view word, const std::set<std::string_view>& names, std::string_view prefix = "") {
  bool unused = false;
  config::Registry registry;  // It knows how near a mistyped name must be.
  std::optional<std::string> meant;
  for (const std::string_view name : names) {
    registry.boolean(std::string(name), unused, {}, "");
    if (word.size() > 2 && name.starts_with(word)) meant = name;
  }
  if (!meant) meant = registry.did_you_mean(word);
  return meant ? fmt::format(" Did you mean '{}{}'?", prefix, *meant) : "";
}

std::unexpected<Error> unknown_command(std::span<const std::string> words) {
  if (const auto seconds = second_words(words[0]); !seconds.empty()) {
    return fail("{}{}",
                words[0] == "init"
                    ? "init needs 'member', 'proxy' or 'archive', as in: holdfast init member db1 db2 db3."
                    : "backup needs 'list', 'verify' or 'restore'. 'holdfast init archive' sets up the backup.",
                words.size() > 1 ? suggestion(words[1], seconds, fmt::format("holdfast {} ", words[0])) : "");
  }
  if (words[0] == "restore") return fail("'restore' is not a command. Did you mean 'holdfast backup restore'?");
  std::set<std::string_view> names;
  for (const CommandRow& row : kCommandRows) names.insert(first_word(row.name));
  return fail("'{}' is not a command.{} See 'holdfast --help'.", printable(words[0]),
              suggestion(words[0] == "failover" ? "switchover" : words[0], names, "holdfast "));
}

std::unexpected<Error> unknown_option(std::string_view name, const CommandRow& command) {
  std::set<std::string_view> names;
  for (const OptionRow& row : kOptionRows) {
    if (row.applies_to(command.command)) names.insert(row.name);
  }
  if (names.contains("--password-file") && (name == "-a" || name == "--pass" || name == "--password")) {
    return fail("A password cannot be an argument, because other users could see it. Use --password-file.");
  }
  return fail("{0} has no option '{1}'.{2} See 'holdfast {0} --help'.", command.name, printable(name),
              suggestion(name, names));
}

Result<> set_value(Request& request, const OptionRow& option, std::string_view value) {
  if (value.empty()) return fail("{} needs a value: {} {}", option.name, option.name, option.value);
  if (const auto* text = std::get_if<std::string Request::*>(&option.field)) {
    request.*(*text) = value;
    return {};
  }
  if (const auto* texts = std::get_if<std::vector<std::string> Request::*>(&option.field)) {
    (request.*(*texts)).emplace_back(value);
    return {};
  }
  const auto* numbers = std::get_if<std::set<int> Request::*>(&option.field);
  const auto* port = std::get_if<uint16_t Request::*>(&option.field);
  const int64_t limit = port != nullptr ? UINT16_MAX : 1'000'000;
  const auto* may_be_zero = std::get_if<std::optional<int64_t> Request::*>(&option.field);
  const int64_t least = may_be_zero != nullptr || numbers != nullptr ? 0 : 1;
  const int64_t number = parse_int64(value).value_or(-1);
  if (number < least || number > limit) {
    return fail("{} needs a number from {} to {}, not '{}'.", option.name, least, limit, printable(value));
  }
  if (port != nullptr) {
    request.*(*port) = static_cast<uint16_t>(number);
  } else if (numbers != nullptr) {
    (request.*(*numbers)).insert(static_cast<int>(number));
  } else if (may_be_zero != nullptr) {
    request.*(*may_be_zero) = number;
  } else {
    request.*std::get<int64_t Request::*>(option.field) = number;
  }
  return {};
}

Result<> read_arguments(Request& request, const CommandRow& command, std::span<const std::string> words) {
  std::set<std::string_view> given;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string_view word = words[i];
    if (!word.starts_with('-')) {
      request.operands.emplace_back(word);
      continue;
    }
    const std::string_view name = word.substr(0, word.find('='));
    const auto* option = std::ranges::find_if(
        kOptionRows, [&](const OptionRow& row) { return row.name == name && row.applies_to(command.command); });
    if (option == std::end(kOptionRows)) return unknown_option(name, command);
    if (const auto* flag = std::get_if<bool Request::*>(&option->field)) {
      if (name != word) return fail("{} takes no value.", name);
      request.*(*flag) = true;
      continue;
    }
    if (!given.insert(name).second && !option->is_repeatable())
      return fail("{} takes one value, but is given twice.", name);
    std::string_view value = word.substr(std::min(name.size() + 1, word.size()));
    if (name == word && i + 1 < words.size() && !words[i + 1].starts_with("--")) value = words[++i];
    if (auto set = set_value(request, *option, value); !set) return set;
  }
  if (command.operands.contains("LOCATION") && !request.operands.empty()) {
    request.location = request.operands.front();
    request.operands.erase(request.operands.begin());
    if (request.location.empty()) return fail("The location is empty. Name a directory or an rclone remote.");
  }
  return {};
}

Result<> check_memory(const Request& request) {
  const bool has_member = !request.operands.empty();
  if (has_member && request.operands.front().ends_with(".rdb")) {
    return fail("To analyze a file, use: holdfast memory --rdb {}", printable(request.operands.front()));
  }
  if (int{!request.rdb.empty()} + int{!request.node.empty()} + int{has_member || !request.host.empty()} > 1) {
    return fail("--rdb and --node ask no sentinel, so they cannot be combined with each other, a member or --host.");
  }
  return {};
}

Result<> check_hosts(const Request& request, const CommandRow& command) {
  // A forgotten location would make a directory of the first member's name.
  if (request.command == Command::init_archive &&
      (request.operands.empty() || !(request.location.contains('/') || request.location.contains(':')))) {
    return fail(
        "init archive needs a directory's path or an rclone remote, and then the members, as in: holdfast init archive /mnt/backups/shop db1 db2 db3");
  }
  std::set<std::string> seen;
  for (const std::string& host : request.operands) {
    if (!looks_like_host(host)) {
      return fail("'{}' is not a host name or an address. Separate the members by spaces, and leave out ports.",
                  printable(host));
    }
    if (!seen.insert(to_lower(host)).second) return fail("{} is listed twice.", host);
  }
  if (seen.size() >= (request.command == Command::init_member ? 3 : 1)) return {};
  return fail("A group needs at least three members. List them all, as in: holdfast {} db1 db2 db3", command.name);
}

Result<> check_top(const Request& request) {
  if (request.watch && request.duration_seconds != 0) return fail("Use either --watch or --duration.");
  if (request.count > 64) return fail("--count needs a number from 1 to 64, not '{}'.", request.count);
  if (!request.sort.empty() && request.sort != "cpu" && request.sort != "bytes") {
    return fail("--sort needs cpu or bytes, not '{}'.", printable(request.sort));
  }
  if (!request.node.empty() && !(request.operands.empty() && request.host.empty())) {
    return fail("--node asks no sentinel, so it cannot be combined with a member or --host.");
  }
  return {};
}

Result<> check_restore(const Request& request) {
  if (request.at.empty() && !request.before_flush) {
    return fail(
        "Say what to restore, with --at TIME, --at latest or --before-flush. 'holdfast backup list' shows the times.");
  }
  if (request.replace && !request.suffix.empty()) return fail("Use either --replace or --suffix.");
  const int files = int{!request.output.empty()} + int{!request.output_aof.empty()};
  if (files + int{!request.into.empty()} + int{!request.host.empty()} > 1) {
    return fail("Use only one of --into, --host, --output and --output-aof.");
  }
  if (files > 0 && (request.replace || !request.suffix.empty())) {
    return fail(
        "--replace and --suffix apply to a server's keys, so they cannot be combined with --output or --output-aof.");
  }
  if (!request.output_aof.empty() && request.renew_ttl) {
    return fail("--output-aof writes the archived expiries. With --renew-ttl, use --output.");
  }
  if (!request.output_aof.empty() && !(request.keys.empty() && request.databases.empty())) {
    return fail("--output-aof writes all keys. With --keys or --db, use --output.");
  }
  return {};
}

Result<> check_request(const Request& request, const CommandRow& command) {
  if ((kInit & set_of({request.command})) != 0) {
    if (auto checked = check_hosts(request, command); !checked) return checked;
  } else if (const size_t most = command.operands == "[MEMBER]" ? 1 : 0; request.operands.size() > most) {
    if (!request.at.empty()) return fail("Put quotes around a time with spaces, as in: --at '2027-01-03 09:41 +01:00'");
    return fail("{0} does not take the argument '{1}'. See 'holdfast {0} --help'.", command.name,
                printable(request.operands[most]));
  }
  // These paths would be created. Any other one is reported as missing.
  for (const std::string& path : {request.command == Command::init_archive ? request.location : "", request.directory,
                                  request.output, request.output_aof}) {
    if (auto literal = check_no_shell_syntax(path); !literal) return literal;
  }
  if (request.tls_cert.empty() != request.tls_key.empty() || request.tls_cert.empty() != request.tls_ca.empty()) {
    return fail("TLS needs all of --tls-cert, --tls-key and --tls-ca.");
  }
  if (int{request.ask_password} + int{request.generate_password} + int{!request.password_file.empty()} > 1) {
    return fail("Use only one of --password-file, --generate-password and --ask-password.");
  }
  if (request.command == Command::memory) return check_memory(request);
  if (request.command == Command::backup_restore) return check_restore(request);
  if (request.watch && request.wait) return fail("Use either --watch or --wait.");
  if (request.history && request.wait) return fail("Use either --history or --wait.");
  if (request.timeout_seconds != 0 && !request.wait) return fail("--timeout applies only to --wait.");
  return request.command == Command::top ? check_top(request) : Result<>();
}

bool asks_for_help(std::string_view word) { return word == "--help" || word == "-h"; }

}  // namespace

bool is_command_word(std::string_view word) {
  return std::ranges::any_of(kCommandRows, [&](const CommandRow& row) { return first_word(row.name) == word; });
}

Result<Request> parse_request(std::span<const std::string> words) {
  bool help = std::ranges::any_of(words, asks_for_help);
  if (!words.empty() && (words[0] == "help" || asks_for_help(words[0]))) {
    help = true;
    words = words.subspan(1);
  }
  if (words.empty()) return Request{.help = general_help()};
  if (words[0] == "--version" || words[0] == "-v" || words[0] == "version") return Request{.command = Command::version};

  const bool has_two_words = !second_words(words[0]).empty();
  const size_t length = has_two_words && words.size() > 1 ? 2 : 1;
  const std::string name = length == 2 ? words[0] + " " + words[1] : words[0];
  const auto* command = std::ranges::find(kCommandRows, name, &CommandRow::name);
  if (command == std::end(kCommandRows) && help && has_two_words) {
    std::string text;
    for (const CommandRow& row : kCommandRows) {
      if (first_word(row.name) == words[0]) text += (text.empty() ? "" : "\n") + help_of(row);
    }
    return Request{.help = text};
  }
  if (command == std::end(kCommandRows)) return unknown_command(words);
  if (help) return Request{.help = help_of(*command)};

  Request request{.command = command->command};
  Result<> valid = read_arguments(request, *command, words.subspan(length));
  if (valid) valid = check_request(request, *command);
  if (!valid) return std::unexpected(valid.error());
  return request;
}

}  // namespace holdfast::sentinel::cli
