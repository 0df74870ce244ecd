#include "sentinel/page/group_page.h"

#include <algorithm>
#include <vector>

#include "common/base/text.h"
#include "common/page/words.h"
#include "sentinel/page/charts.h"
#include "sentinel/page/event_list.h"
#include "sentinel/page/failover_bars.h"
#include "sentinel/page/member_table.h"
#include "sentinel/page/picture.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

constexpr size_t kFailoversShown = 3, kChangesShown = 8;

// Who would be promoted now; null: nobody.
const CandidateVerdict* successor_of(const MonitoredPrimaryFacts& group) {
  const auto chosen = std::ranges::find(group.candidates, "chosen", &CandidateVerdict::verdict);
  return chosen == group.candidates.end() ? nullptr : &*chosen;
}

// The view's sentences put commands in backticks.
Html with_commands(std::string_view text) {
  Html shown;
  bool is_command = false;
  for (const std::string_view part : split(text, '`')) {
    is_command ? shown.add("<code>{}</code>", part) : shown.add("{}", part);
    is_command = !is_command;
  }
  return shown;
}

Html archive_line(const ArchiveStatus& archive) {
  if (!archive.is_stale)
    return html("<p>The newest archived second was {}.</p>", page::time_ago(archive.until_unix_ms));
  return html("<p><b class=\"bad\">Warning:</b> {} {}</p>", archive.summary, with_commands(archive.next_step));
}

Html now_section(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  Html shown = html(
      "<section class=\"now {}\"><h1 aria-live=\"polite\" aria-atomic=\"true\">{}<span>{}</span> <strong>{}</strong></h1>",
      name_of(status.health), health_sign(status.health), group.name, name_of(status.health));
  if (status.health == Health::down)
    shown.add("<p class=\"since\">{}</p>", page::time_since(group.service.since_unix_ms));
  shown.add("<p class=\"where\">{}</p><div class=\"advice\">", status.summary);
  if (!status.outlook.empty()) shown.add("<p class=\"outlook\">{}</p>", status.outlook);
  if (group.service.failover_unix_ms) {
    shown.add("<p class=\"next\">A replica takes over {}.</p>", page::time_until(*group.service.failover_unix_ms));
  }
  if (!status.next_step.empty()) shown.add("<p><b>Next step:</b> {}</p>", with_commands(status.next_step));
  if (status.recovery) shown.add("<p><b>If you recover:</b> {}</p>", status.recovery->loss);
  if (status.why_no_host_may_stop.empty()) {
    shown.add("<p>Any one host may be stopped now.</p>");
  } else if (status.health != Health::down) {
    shown.add("<p>Do not stop a host now. {}</p>", status.health == Health::healthy ? status.why_no_host_may_stop : "");
  }
  for (const std::string& note : status.notes) shown.add("<p>{}</p>", note);
  if (status.archive) shown.add(archive_line(*status.archive));
  return shown.add("</div></section>");
}

Html history_section(const GroupStatus& status) {
  Html shown = html("<section><h2>Changes of primary</h2>");
  if (status.history.empty()) return shown.add("<p class=\"quiet\">There has been none.</p></section>");
  shown.add("<ol class=\"changes\">");
  for (size_t i = 0; i < std::min(status.history.size(), kChangesShown); ++i) {
    shown.add("<li>{}<span>{}</span></li>", page::moment(status.history[i].unix_ms), describe(status.history[i]));
  }
  return shown.add("</ol></section>");
}

Html proxies_section(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  Html shown = html("<section><h2>Proxies</h2>");
  if (group.proxies.empty())
    return shown.add("<p class=\"quiet\">No proxy is connected to this sentinel.</p></section>");
  shown.add("<ul class=\"proxies\">");
  for (const ConnectedProxy& proxy : group.proxies) {
    shown.add("<li><b>{}</b> has been connected {}.</li>", proxy.host, page::time_since(proxy.since_unix_ms));
  }
  shown.add("</ul>");
  for (const MemberRow& member : status.members) {
    if (member.role != "primary" || member.condition == nullptr) continue;
    shown.add("<p class=\"quiet\">The primary serves {} through proxies.</p>",
              page::count_words(member.condition->proxy_clients, "client"));
  }
  return shown.add("</section>");
}

Html picture_section(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  const Html lines = missing_lines(group, status);
  Html shown = html("<section><h2>Connections</h2>{}", group_picture(group, status));
  if (!lines.empty()) return shown.add("<ul class=\"troubles\">{}</ul></section>", lines);
  if (status.health == Health::healthy) shown.add("<p class=\"quiet\">All connections are up.</p>");
  return shown.add("</section>");
}

// Who is waited for, until when, and what it would cost not to.
Html awaited_lines(const AwaitedFacts& awaited, const std::string& group) {
  Html shown =
      html("<p class=\"answer bad\">The failover has been waiting for <b>{}</b>, which has newer data, {}.</p><p>",
           address_text(awaited.holder), page::time_since(awaited.since_unix_ms));
  shown.add("{}. ", lack_phrase(awaited));
  if (awaited.until_unix_ms) {
    shown.add("It will be promoted at {}. To promote it now, run <code>SENTINEL FAILOVER {}</code>.</p>",
              page::moment(*awaited.until_unix_ms), group);
  } else {
    shown.add("To promote it, run <code>SENTINEL FAILOVER {}</code>.</p>", group);
  }
  return shown;
}

Html successor_lines(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  Html shown;
  const CandidateVerdict* chosen = successor_of(group);
  if (!group.quorum_reachable) {
    shown.add("<p class=\"answer bad\">No replica would take over, because too few sentinels are up.</p>");
    if (chosen != nullptr) shown.add("<p>With enough sentinels, <b>{}</b> would.</p>", status.name_at(chosen->address));
  } else if (chosen == nullptr && group.awaited) {
    shown.add(awaited_lines(*group.awaited, group.name));
  } else if (chosen == nullptr) {
    shown.add("<p class=\"answer bad\">No replica could take over.</p>");
  } else {
    shown.add("<p class=\"answer\"><b>{}</b> would take over.</p>", status.name_at(chosen->address));
  }
  shown.add("<ul class=\"others\">");
  for (const CandidateVerdict& candidate : group.candidates) {
    if (candidate.verdict == "chosen") continue;
    shown.add("<li><b>{}</b> {}.</li>", status.name_at(candidate.address), verdict_phrase(candidate.verdict));
  }
  return shown;
}

Html successor_section(const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  if (!status.primary)
    return html("<section><h2>Failover</h2><p class=\"quiet\">The group has no primary.</p></section>");
  Html shown = html(
      "<section><h2>{}</h2>{}",
      status.health == Health::down ? "Failover candidates" : fmt::format("If {} failed now", status.primary->member),
      successor_lines(group, status));
  const int spare = static_cast<int>(group.ok_sentinels) - static_cast<int>(group.votes_needed);
  shown.add("<li><b>{} of {}</b> sentinels are up, and a failover needs {}", group.ok_sentinels, group.sentinels,
            group.votes_needed);
  if (spare >= 0) shown.add(", so <b>{}</b> can be lost", spare == 0 ? "none" : std::to_string(spare));
  shown.add(".</li>");
  if (group.strict && group.strict->state == "on")
    shown.add("<li>Every acknowledged write is on {} nodes.</li>", group.strict->copies_of_write);
  return shown.add("</ul></section>");
}

// The phases are this sentinel's own measurements. Lost elections are left to the events.
Html failovers_section(const SentinelFacts& facts, const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  std::vector<FailoverRecord> records;
  if (group.failover && group.failover->from.port != 0) records.push_back(*group.failover);
  if (facts.history != nullptr) {
    for (const FailoverRecord& record : *facts.history) {
      const bool is_change = record.primary == group.name && record.to && record.from.port != 0;
      if (is_change && records.size() < kFailoversShown) records.push_back(record);
    }
  }
  if (records.empty()) return {};
  return html("<section><h2>Failovers as this sentinel timed them</h2>{}</section>", failover_bars(records, status));
}

Html events_section(const SentinelFacts& facts, const MonitoredPrimaryFacts& group, const GroupStatus& status) {
  Html shown = html("<section><h2>Events on this sentinel</h2>");
  if (facts.events != nullptr) shown.add(event_list(*facts.events, group.name, status));
  return shown.add("</section>");
}

Html foot(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  Html shown = html("<footer>");
  if (facts.primaries.size() > 1) shown.add("<a href=\"./\">All groups</a> ");
  return shown.add("<span>This is the view of sentinel {}.</span> <a href=\"api/v1/status/{}\">JSON</a></footer>",
                   facts.run_id, page::url_text(group.name));
}

}  // namespace

page::Page group_page(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  const GroupStatus status = status_of(group, facts.now_unix_ms);
  return {.title = fmt::format("{}: {}", group.name, name_of(status.health)),
          .live = "live?group=" + page::url_text(group.name),
          .sections = {{"now", now_section(group, status)},
                       {"members", html("<section><h2>Members</h2>{}</section>", member_table(status))},
                       {"charts", group.samples != nullptr ? load_charts(*group.samples) : Html()},
                       {"history", history_section(status)},
                       {"proxies", proxies_section(group, status)},
                       {"group", picture_section(group, status)},
                       {"successor", successor_section(group, status)},
                       {"failovers", failovers_section(facts, group, status)},
                       {"events", events_section(facts, group, status)},
                       {"foot", foot(facts, group)}}};
}

}  // namespace holdfast::sentinel
