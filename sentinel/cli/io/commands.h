// The commands of `holdfast`. Each returns its exit status, or a complete message if it cannot do its work.
#pragma once

#include "common/base/result.h"
#include "sentinel/cli/request.h"

namespace holdfast::sentinel::cli {

enum HealthStatus : int { kHealthy = 0, kDegraded = 1, kDown = 2, kUnknownHealth = 3 };

Result<int> dev_command(const Request& request);
Result<int> init_command(const Request& request);
Result<int> status_command(const Request& request);
Result<int> top_command(const Request& request);
Result<int> switchover_command(const Request& request);
Result<int> recover_command(const Request& request);
Result<int> doctor_command(const Request& request);
Result<int> memory_command(const Request& request);
Result<int> backup_list_command(const Request& request);
Result<int> backup_verify_command(const Request& request);
Result<int> backup_restore_command(const Request& request);

}  // namespace holdfast::sentinel::cli
