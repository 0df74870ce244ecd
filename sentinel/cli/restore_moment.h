// Decides which moment `--at latest` and `--before-flush` mean, and refuses if the archive leaves that in doubt. Pure.
#pragma once

#include <string>

#include "common/archive/catalog.h"
#include "common/base/result.h"
#include "sentinel/cli/backup_text.h"

namespace holdfast::sentinel::cli {

struct ChosenMoment {
  archive::Moment moment;
  std::string notes{};  // lines that the user must see before the restore
};

// Returns whether a restore should wait, because the archiver may be about to store the moment that it needs. `started` is
// when the command was given.
bool awaits_archiver(const ArchiveListing& listing, const archive::Moment& asked, archive::Second started,
                     archive::Second now);

// An error is a complete message, with the options that name a moment explicitly.
Result<ChosenMoment> choose_moment(const ArchiveListing& listing, const archive::Moment& asked,
                                   archive::Second started);

}  // namespace holdfast::sentinel::cli
