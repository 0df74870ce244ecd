// Gathers what `holdfast init archive` must know about this host's disks and rclone.
#pragma once

#include "sentinel/cli/archive_plan.h"

namespace holdfast::sentinel::cli {

// Fills in the facts that need neither the service's user nor a connection.
Result<> read_archive_host(const Request& request, const Service& archiver, ArchiveFacts& facts);

}  // namespace holdfast::sentinel::cli
