// `holdfast backup list` and `holdfast backup verify`
#include "common/page/words.h"
#include "sentinel/cli/backup_text.h"
#include "sentinel/cli/io/commands.h"
#include "sentinel/cli/io/opened_archive.h"
#include "sentinel/cli/io/terminal.h"

namespace holdfast::sentinel::cli {

Result<int> backup_list_command(const Request& request) {
  const auto opened = OpenedArchive::open(request);
  if (!opened) return std::unexpected(opened.error());
  const ArchiveListing listing = listing_of(opened->catalog);
  if (request.json) {
    write_output(plain_json(listing_json(listing)));
  } else if (const auto found = opened->require_files(); !found) {
    say("{}", found.error().text);
  } else {
    write_output(fmt::format("The archive of {}:\n\n{}", opened->title(), listing_text(listing, current_second())));
  }
  return 0;
}

Result<int> backup_verify_command(const Request& request) {
  auto opened = OpenedArchive::open(request);
  if (!opened) return std::unexpected(opened.error());
  if (auto found = opened->require_files(); !found) return std::unexpected(found.error());
  const auto scratch = TemporaryDirectory::create(opened->archiver_directory);
  if (!scratch) return std::unexpected(scratch.error());
  ProgressLine progress;
  const auto damaged = archive::verify(*opened->store, opened->catalog, scratch->path(), reading_progress(progress));
  progress.clear();
  if (!damaged) return failure_in(*scratch, damaged.error());
  const ArchiveListing listing = listing_of(opened->catalog);
  if (damaged->empty()) {
    say("The archive of {} is intact.\n", opened->title());
  } else {
    say("The archive of {} has {}:\n{}\nThis can still be restored:\n", opened->title(),
        page::count_words(damaged->size(), "damaged or missing file"), damage_text(*damaged));
  }
  write_output(listing_text(listing, current_second()));
  return damaged->empty() && !listing.spans.empty() ? 0 : 1;
}

}  // namespace holdfast::sentinel::cli
