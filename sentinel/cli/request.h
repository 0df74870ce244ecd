// The arguments of the `holdfast` command, and its help. Pure.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace holdfast::sentinel::cli {

enum class Command : uint8_t {
  help,
  version,
  dev,
  init_member,
  init_proxy,
  init_archive,
  status,
  switchover,
  recover,
  doctor,
  top,
  memory,
  backup_list,
  backup_verify,
  backup_restore
};

inline constexpr int kUsageError = 64;  // An exit status that `holdfast status` does not use for a group's health.

struct Request {
  Command command = Command::help;
  std::string help;                   // the text that Command::help prints
  std::vector<std::string> operands;  // the members of init, or the one of switchover
  std::string config, host, group, password_file, directory;
  std::string tls_cert, tls_key, tls_ca;
  uint16_t port = 0;            // 0: not given
  int64_t timeout_seconds = 0;  // 0: no limit
  bool cache = false, generate_password = false, ask_password = false, yes = false;
  bool json = false, history = false, watch = false, wait = false, tls_verify_names = false;

  // These are for top and memory. The numbers are 0 if they are not given.
  std::string node, sort, rdb;
  int64_t duration_seconds = 0, count = 0;

  // These are for init archive and backup.
  std::string location, rclone_config;
  std::optional<int64_t> keep_days;

  // These are for backup restore.
  std::string at, branch, suffix, into, output, output_aof;
  std::vector<std::string> keys;  // patterns; none: all keys
  std::set<int> databases;        // none: all of them
  bool before_flush = false, replace = false, renew_ttl = false, ignore_maxmemory = false;

  bool has_tls() const { return !tls_cert.empty(); }
};

// `words` are the arguments after the program's name. An error is a complete message.
Result<Request> parse_request(std::span<const std::string> words);

// Returns whether a command begins with this word, as with "status" or "init".
bool is_command_word(std::string_view word);

}  // namespace holdfast::sentinel::cli
