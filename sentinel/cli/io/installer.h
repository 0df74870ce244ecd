// Reads this host's files for `holdfast init`, and carries out its plan. Requires root.
//
// The service's user can put symbolic links into its directories, so all files there are read and written as that user.
#pragma once

#include <string>

#include "sentinel/cli/init_plan.h"
#include "sentinel/cli/io/children.h"

namespace holdfast::sentinel::cli {

class Installer {
 public:
  static Result<Installer> open();

  // Fills in the facts about files and units.
  Result<> read_host(const Request& request, InitFacts& facts) const;
  // Writes the plan's files, and checks the services' configuration. If that fails, it puts the former files back.
  Result<> write_files(const InitPlan& plan, const InitFacts& facts) const;
  static Result<> perform(const UnitAction& action);

 private:
  explicit Installer(Account account) : account_(std::move(account)) {}

  Account account_;
};

}  // namespace holdfast::sentinel::cli
