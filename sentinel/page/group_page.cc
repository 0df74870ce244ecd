#include "sentinel/page/group_page.h"

#include <algorithm>
#include <vector>

#include "common/page/node_words.h"
#include "common/page/words.h"
#include "sentinel/page/event_list.h"
#include "sentinel/page/failover_bars.h"
#include "sentinel/page/phrases.h"
#include "sentinel/page/picture.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

constexpr size_t kFailoversShown = 6;

// Who would be promoted now; null: nobody.
const CandidateVerdict* successor_of(const MonitoredPrimaryFacts& group) {
  const auto chosen = std::ranges::find(group.candidates, "chosen", &CandidateVerdict::verdict);
  return chosen == group.candidates.end() ? nullptr : &*chosen;
}

// How far the failover is that this sentinel leads; else why clients cannot write, or what would happen next.
std::string explanation(const MonitoredPrimaryFacts& group) {
  if (group.service.state == "writable") {
    if (!group.instances.empty() && group.instances.front().troubles.sick) {
      return "but " + group.instances.front().troubles.state_phrase();
    }
    return group.quorum_reachable && successor_of(group) != nullptr ? "" : "but no failover is possible now";
  }
  if (group.failover && !group.failover->phases.empty() && group.service.state == "failing_over") {
    return std::string(phase_phrase(group.failover->phases.back().name));
  }
  if (group.service.state == "failing_over") return "another sentinel leads the failover";
  return group.service.reason;
}

Html now_section(const MonitoredPrimaryFacts& group, int64_t now_unix_ms) {
  const StateWords state = state_words(group.service);
  Html shown = html(
      "<section class=\"now {}\"><h1 aria-live=\"polite\" aria-atomic=\"true\">{}<span>{}</span> <strong>{}</strong></h1>",
      group.service.state, state.sign, group.name, state.text);
  shown.add("<p class=\"since\">{}</p><p class=\"where\"><b>{}</b> <span>{}</span>",
            page::time_since(group.service.since_unix_ms),
            group.address.port == 0 ? "no primary" : page::address_text(group.address), explanation(group));
  if (group.service.failover_unix_ms) {
    shown.add(" <span class=\"next\">a replica takes over {}</span>",
              page::time_until(*group.service.failover_unix_ms));
  }
  shown.add("</p>");
  if (group.strict) shown.add("<p class=\"where\">{}</p>", strict_phrase(*group.strict, now_unix_ms));
  for (const InstanceFacts& node : group.instances) {
    if (node.kind == InstanceFacts::Kind::primary && node.up && node.condition != nullptr && node.condition->site) {
      shown.add("<p class=\"where\">{}</p>", node.condition->site->summary());
    }
  }
  return shown.add("</section>");
}

Html picture_section(const MonitoredPrimaryFacts& group) {
  Html lines = missing_lines(group);
  for (const InstanceFacts& node : group.instances) {
    for (const std::string& warning : node.troubles.warnings()) {
      lines.add("<li class=\"warning\"><b>{}</b> {}</li>", page::address_text(node.address), warning);
    }
  }
  Html shown = html("<section><h2>The group</h2>{}", group_picture(group));
  if (lines.empty()) return shown.add("<p class=\"quiet\">All connections are up.</p></section>");
  return shown.add("<ul class=\"troubles\">{}</ul></section>", lines);
}

// Who is waited for, until when, and what it would cost not to.
Html awaited_lines(const AwaitedFacts& awaited, const std::string& group) {
  Html shown =
      html("<p class=\"answer bad\">The failover has been waiting for <b>{}</b>, which has newer data, {}.</p><p>",
           page::address_text(awaited.holder), page::time_since(awaited.since_unix_ms));
  shown.add("{}. ", lack_phrase(awaited));
  if (awaited.until_unix_ms) {
    shown.add("It will be promoted at {}. To promote it now, run <code>SENTINEL FAILOVER {}</code>.</p>",
              page::moment(*awaited.until_unix_ms), group);
  } else {
    shown.add("To promote it, run <code>SENTINEL FAILOVER {}</code>.</p>", group);
  }
  return shown;
}

Html successor_section(const MonitoredPrimaryFacts& group) {
  Html shown = html("<section><h2>");
  if (group.service.state == "writable") {
    shown.add("If {} failed now</h2>", page::address_text(group.address));
  } else {
    shown.add("Failover candidates</h2>");
  }
  const CandidateVerdict* chosen = successor_of(group);
  if (!group.quorum_reachable) {
    shown.add("<p class=\"answer bad\">No replica would take over: too few sentinels are up.</p>");
    if (chosen != nullptr) {
      shown.add("<p>With enough sentinels, <b>{}</b> would.</p>", page::address_text(chosen->address));
    }
  } else if (chosen == nullptr && group.awaited) {
    shown.add(awaited_lines(*group.awaited, group.name));
  } else if (chosen == nullptr) {
    shown.add("<p class=\"answer bad\">No replica could take over.</p>");
  } else {
    shown.add("<p class=\"answer\"><b>{}</b> would take over.</p>", page::address_text(chosen->address));
  }
  if (group.candidates.size() > (chosen == nullptr ? 0 : 1)) {
    shown.add("<ul class=\"others\">");
    for (const CandidateVerdict& candidate : group.candidates) {
      if (candidate.verdict == "chosen") continue;
      shown.add("<li><b>{}</b> {}</li>", page::address_text(candidate.address), verdict_phrase(candidate.verdict));
    }
    shown.add("</ul>");
  }
  return shown.add("</section>");
}

Html quorum_section(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  const int spare = static_cast<int>(group.ok_sentinels) - static_cast<int>(group.votes_needed);
  Html shown = html("<section><h2>Sentinels</h2><p class=\"answer{}\"><b>{} of {}</b> are up, a failover needs {}",
                    spare < 0 ? " bad" : "", group.ok_sentinels, group.sentinels, group.votes_needed);
  if (spare > 0) shown.add(": <b>{}</b> can be lost.</p>", spare);
  if (spare == 0) shown.add(": <b>none</b> can be lost.</p>");
  if (spare < 0) shown.add(": <b>no failover is possible.</b></p>");
  if (facts.tilt) {
    shown.add(
        "<p class=\"bad\">This sentinel is in TILT mode and only observes: its process stalled or its"
        " clock jumped.</p>");
  }
  return shown.add("</section>");
}

Html nodes_section(const MonitoredPrimaryFacts& group) {
  Html shown = html(
      "<section><h2>Memory and disk</h2><table><thead><tr><th scope=\"col\">Node</th><th scope=\"col\">Memory</th><th "
      "scope=\"col\">Disk</th></tr></thead><tbody>");
  for (const InstanceFacts& instance : group.instances) {
    if (instance.kind == InstanceFacts::Kind::sentinel) continue;
    shown.add("<tr><th scope=\"row\">{}</th>", page::address_text(instance.address));
    if (instance.condition == nullptr || !instance.up) {
      shown.add("<td colspan=\"2\" class=\"quiet\">{}</td></tr>", instance.up ? "not reported yet" : "down");
    } else {
      shown.add("<td>{}</td><td>{}</td></tr>", page::memory_words(*instance.condition),
                page::disk_words(*instance.condition));
    }
  }
  return shown.add("</tbody></table></section>");
}

Html failovers_section(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  std::vector<FailoverRecord> records;
  if (group.failover) records.push_back(*group.failover);
  if (facts.history != nullptr) {
    for (const FailoverRecord& record : *facts.history) {
      if (record.primary == group.name && records.size() < kFailoversShown) records.push_back(record);
    }
  }
  Html shown = html("<section><h2>Last failovers</h2>");
  if (records.empty()) return shown.add("<p class=\"quiet\">None so far.</p></section>");
  return shown.add("{}</section>", failover_bars(records));
}

Html events_section(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  Html shown = html("<section><h2>Events</h2>");
  if (facts.events != nullptr) shown.add(event_list(*facts.events, group.name));
  return shown.add("</section>");
}

Html foot(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  Html shown = html("<footer>");
  if (facts.primaries.size() > 1) shown.add("<a href=\"./\">All groups</a> ");
  return shown.add("<span>As sentinel {} sees it.</span> <a href=\"api/v1/masters/{}\">As JSON</a></footer>",
                   facts.run_id, page::url_text(group.name));
}

}  // namespace

StateWords state_words(const ServiceFacts& service) {
  if (service.state == "writable") return {"writable", page::sign(page::Sign::well)};
  if (service.state == "failing_over") return {"failing over", page::sign(page::Sign::moving)};
  if (service.state == "unknown") return {"unknown", page::sign(page::Sign::moving)};
  return {"NOT WRITABLE", page::sign(page::Sign::bad)};
}

page::Page group_page(const SentinelFacts& facts, const MonitoredPrimaryFacts& group) {
  return {.title = fmt::format("{}: {}", group.name, state_words(group.service).text),
          .live = "live?group=" + page::url_text(group.name),
          .sections = {{"now", now_section(group, facts.now_unix_ms)},
                       {"group", picture_section(group)},
                       {"successor", successor_section(group)},
                       {"quorum", quorum_section(facts, group)},
                       {"nodes", nodes_section(group)},
                       {"failovers", failovers_section(facts, group)},
                       {"events", events_section(facts, group)},
                       {"foot", foot(facts, group)}}};
}

}  // namespace holdfast::sentinel
