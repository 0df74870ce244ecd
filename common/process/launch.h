// Starts another program that must not outlive this one.
#pragma once

#include <sys/types.h>

#include <array>
#include <csignal>
#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"

namespace holdfast::process {

struct Account {
  uid_t user = 0;
  gid_t group = 0;
  std::vector<gid_t> groups;
};

struct Launch {
  std::vector<std::string> arguments;  // The first is looked up in the PATH.
  std::string directory;               // "": this process's
  std::optional<Account> account;
  bool own_options = false;  // Leaves out the HOLDFAST_* variables, which would override the config file.
  std::optional<std::vector<std::string>> environment;  // replaces this process's
  int last_signal = SIGTERM;                            // The child receives it when the calling thread ends.
};

inline constexpr int kNoStream = -1;        // stands for /dev/null
inline constexpr int kCannotExecute = 127;  // the exit status of a child whose program did not start

// Starts the program with these standard streams. It has its own session, so it gets no signals from the terminal.
Result<pid_t> start_child(const Launch& launch, const std::array<int, 3>& streams);

}  // namespace holdfast::process
