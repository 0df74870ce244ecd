// Runs other programs, if necessary as the services' user.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/process/launch.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

using process::Account;
using process::Launch;

std::optional<Account> service_account();

// Returns the variables with which systemd starts the service.
std::vector<std::string> unit_environment(const Service& service);

// Returns how to run a service's program with its config file. The programs are beside this one.
Launch launch_of(const Service& service);

struct Finished {
  bool succeeded = false;
  std::string output;
};

Finished run_child(const Launch& launch);

// Runs --check-config, for a systemd unit as its user.
Finished check_service(const Service& service);

}  // namespace holdfast::sentinel::cli
