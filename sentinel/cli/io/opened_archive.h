// The archive that a `holdfast backup` command reads.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "common/archive/catalog.h"
#include "common/archive/io/retrieval.h"
#include "common/archive/io/store.h"
#include "sentinel/cli/backup_plan.h"
#include "sentinel/cli/io/temporary_directory.h"
#include "sentinel/cli/io/terminal.h"

namespace holdfast::sentinel::cli {

struct OpenedArchive {
  ArchivePlace place;
  std::string archiver_directory;  // "" unless this host has an archiver
  std::vector<archive::PeriodName>
      own_periods;  // those that this host's archivers are recording, unless --branch chooses
  std::unique_ptr<archive::Store> store;
  archive::Catalog catalog{{}};  // of one group

  // Finds the archive and lists its files. From then on, the command must notice interruptions.
  static Result<OpenedArchive> open(const Request& request);
  Result<> list_again();

  std::string title() const;  // as in "mymaster in store:backups/shop"
  // Fails with an explanation if the location has no files of the group.
  Result<> require_files() const;
};

// Does what find_services() does, and applies an archiver's HOLDFAST_* variables, as in its container.
Result<std::vector<Service>> find_backup_services(const Request& request);

archive::Second current_second();

// Shows the bytes that have been read, and ends the work if the user interrupts it.
archive::Progress reading_progress(ProgressLine& line);

// Returns a line for each file.
std::string damage_text(std::span<const archive::DamagedFile> files);

// Adds the remedy to an error if the disk of the temporary files is full.
std::unexpected<Error> failure_in(const TemporaryDirectory& directory, const Error& error);

}  // namespace holdfast::sentinel::cli
