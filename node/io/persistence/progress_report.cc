#include "node/io/persistence/progress_report.h"

#include <utility>

#include "common/log/log.h"
#include "common/process/process.h"

namespace holdfast::node {

void ProgressReport::tell(Instant now, std::string_view line) {
  last_ = now;
  told_ = true;
  log::notice("{}", line);
  process::notify_systemd(fmt::format("STATUS={}\n", line));
}

void ProgressReport::end() {
  if (std::exchange(told_, false)) process::notify_systemd("STATUS=Ready to accept connections\n");
}

std::string saving_text(std::string_view what, const Progress& keys) {
  return fmt::format("{}: {:.1f} % of {} keys{}", what, 100 * keys.ratio().value_or(0), keys.total,
                     time_left_text(keys));
}

}  // namespace holdfast::node
