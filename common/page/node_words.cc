#include "common/page/node_words.h"

#include <algorithm>
#include <string_view>

#include "common/page/words.h"

namespace holdfast::page {

Html sign(Sign sign) {
  constexpr std::string_view kPaths[] = {"M5 12.5l4.5 4.5L19 7.5", "M6 6l12 12M18 6L6 18", "M4 12h15M13 6l6 6-6 6",
                                         "M12 4v10M12 20v0"};
  const std::string_view path = kPaths[static_cast<size_t>(sign)];
  return html("<svg class=\"sign\" viewBox=\"0 0 24 24\" aria-hidden=\"true\"><path d=\"{}\"/></svg>", path);
}

std::string lag_words(uint64_t bytes) {
  constexpr uint64_t kInStep = 1 << 20;  // replicas acknowledge once a second what has come all the time
  return bytes < kInStep ? "in sync" : size_words(bytes) + " behind";
}

Html memory_words(const metrics::NodeCondition& node) {
  Html shown = html("<b>{}</b>", size_words(node.used_memory));
  if (node.max_memory == 0) return shown.add(" <span class=\"quiet\">(no limit)</span>");
  const double share = static_cast<double>(node.used_memory) / static_cast<double>(node.max_memory);
  shown.add(" of {} <meter value=\"{:.2f}\" high=\"0.9\">{:.0f} %</meter>", size_words(node.max_memory),
            std::min(share, 1.0), share * 100);
  if (node.memory_full) shown.add(" <b class=\"bad\">(full)</b>");
  return shown;
}

Html disk_words(const metrics::NodeCondition& node) {
  Html shown;
  if (node.disk_free_bytes) shown.add("<b>{}</b> free. ", size_words(*node.disk_free_bytes));
  if (!node.last_save_ok) shown.add("<b class=\"bad\">The last save failed.</b> ");
  if (!node.log_ok) shown.add("<b class=\"bad\">The AOF cannot be written.</b> ");
  shown.add("<span class=\"quiet\">AOF {}.", node.logs_writes ? "on" : "off");
  if (node.saving) {
    shown.add(" Saving now{}.", node.save_progress ? fmt::format(" ({:.0f} %)", *node.save_progress * 100) : "");
  } else if (node.last_save_ok) {
    shown.add(" Saved {}.", page::time_ago(node.last_save_unix * 1000));
  }
  return shown.add("</span>");
}

}  // namespace holdfast::page
