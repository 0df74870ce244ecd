// Starts other programs, if necessary as the services' user.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

#include "common/base/result.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

struct Account {
  uid_t user = 0;
  gid_t group = 0;
  std::vector<gid_t> groups;
};

std::optional<Account> service_account();

struct Launch {
  std::vector<std::string> arguments;  // The first is looked up in the PATH.
  std::string directory;               // "": this process's
  std::optional<Account> account;
  bool own_options = false;  // Leaves out the HOLDFAST_* variables, which would override the config file.
  std::optional<std::vector<std::string>> environment;  // replaces this process's
};

// Returns the variables with which systemd starts the service.
std::vector<std::string> unit_environment(const Service& service);

// Returns how to run a service's program with its config file. The programs are beside this one.
Launch launch_of(const Service& service);

// The child writes to `output`, gets no signals from the terminal, and receives SIGTERM when this process ends.
Result<pid_t> start_child(const Launch& launch, int output);

struct Finished {
  bool succeeded = false;
  std::string output;
};

Finished run_child(const Launch& launch);

// Runs --check-config, for a systemd unit as its user.
Finished check_service(const Service& service);

}  // namespace holdfast::sentinel::cli
