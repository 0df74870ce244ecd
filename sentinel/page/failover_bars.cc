#include "sentinel/page/failover_bars.h"

#include <algorithm>

#include "common/page/words.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

constexpr int kBarWidth = 1000;  // in units of the drawing

}  // namespace

// From the primary's last good answer to the moment at which clients were sent to the new one, and how long the replicas
// took to follow.
std::vector<Stretch> stretches_of(const FailoverRecord& record) {
  const auto down = record.began("sdown"), votes = record.began("wait_start"), elected = record.began("select_slave"),
             end = record.began("end");
  // An observer's record begins with the switch.
  const auto switched = record.leader ? record.began("reconf_slaves") : std::optional(Nanos(0));
  std::vector<Stretch> stretches;
  const auto add = [&](std::string_view kind, std::string_view says, std::optional<Nanos> from,
                       std::optional<Nanos> to) {
    if (from && to && *to > *from) stretches.push_back({kind, says, *to - *from});
  };
  const auto silent = switched && record.unavailable ? std::optional(*switched - *record.unavailable) : std::nullopt;
  add("silence", "detection", silent, down ? down : votes);
  if (!record.leader) add("promotion", "failover by another sentinel", down, switched);
  add("agreement", "agreement", down, votes);
  add("election", "election", votes, elected);
  add("promotion", "promotion", elected, switched);
  add("replicas", "replicas follow", switched, end);
  return stretches;
}

namespace {

Nanos length_of(const std::vector<Stretch>& stretches) {
  Nanos all{0};
  for (const Stretch& stretch : stretches) all += stretch.time;
  return all;
}

Html bar_of(const std::vector<Stretch>& stretches, Nanos longest) {
  Html bar =
      html("<svg class=\"bar\" viewBox=\"0 0 {} 20\" preserveAspectRatio=\"none\" aria-hidden=\"true\">", kBarWidth);
  double x = 0;
  for (const Stretch& stretch : stretches) {
    const double width = kBarWidth * static_cast<double>(stretch.time.count()) / static_cast<double>(longest.count());
    bar.add("<rect class=\"{}\" x=\"{:.1f}\" width=\"{:.1f}\" height=\"20\"/>", stretch.kind, x, std::max(width, 3.0));
    x += width;
  }
  return bar.add("</svg>");
}

Html headline_of(const FailoverRecord& record, const GroupStatus& status) {
  Html line = html("{} <b>{} ", page::moment(record.started_unix_ms), status.name_at(record.from));
  record.to ? line.add("→ {}.</b>", status.name_at(*record.to)) : line.add("is being replaced.</b>");
  if (record.unavailable) line.add(" Writes paused for <b>{}</b>.", page::span_words(*record.unavailable));
  const bool goes_on = record.result.empty() && !record.phases.empty();
  const std::string_view result = goes_on ? phase_phrase(record.phases.back().name) : result_phrase(record.result);
  return line.add(" <span class=\"quiet\">Cause: {}{}{}{}.</span>", trigger_phrase(record.trigger),
                  record.reason.empty() ? "" : fmt::format(" ({})", record.reason),
                  result.empty() ? ""
                  : goes_on      ? ". Now: "
                                 : ". Result: ",
                  result);
}

}  // namespace

Html failover_bars(std::span<const FailoverRecord> records, const GroupStatus& status) {
  std::vector<std::vector<Stretch>> all;
  Nanos longest{1};
  for (const FailoverRecord& record : records) {
    all.push_back(stretches_of(record));
    longest = std::max(longest, length_of(all.back()));
  }
  Html list = html("<ol class=\"failovers\">");
  for (size_t i = 0; i < records.size(); ++i) {
    list.add("<li><p>{}</p>", headline_of(records[i], status));
    if (!all[i].empty()) {
      list.add(bar_of(all[i], longest)).add("<ul class=\"phases\">");
      for (const Stretch& stretch : all[i]) {
        list.add("<li class=\"{}\">{} <b>{}</b></li>", stretch.kind, stretch.says, page::span_words(stretch.time));
      }
      list.add("</ul>");
    }
    list.add("</li>");
  }
  return list.add("</ol>");
}

}  // namespace holdfast::sentinel
