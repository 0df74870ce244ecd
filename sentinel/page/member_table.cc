#include "sentinel/page/member_table.h"

#include "common/page/node_words.h"
#include "common/page/words.h"

namespace holdfast::sentinel {

namespace {

using page::html;
using page::Html;

// A phone has no table head, so it shows the label beside the content, and hides an empty cell.
Html cell(std::string_view label, const Html& content) { return html("<td data-label=\"{}\">{}</td>", label, content); }

Html state_words(const std::optional<MemberRow::Process>& process) {
  return process ? html("<span class=\"state {}\">{}</span>", name_of(process->health), process->state) : Html();
}

Html role_words(const MemberRow& member) {
  if (member.role == "primary" && member.condition != nullptr) return html("<b class=\"role\">primary</b>");
  return member.lag_bytes ? html("{}, {}", member.role, page::lag_words(*member.lag_bytes)) : html("{}", member.role);
}

Html rows_of(const MemberRow& member) {
  const Html name =
      member.page_url.empty() ? html("{}", member.name) : html("<a href=\"{}\">{}</a>", member.page_url, member.name);
  Html sentinel = state_words(member.sentinel);
  if (member.has_this_sentinel) sentinel.add(" <span class=\"quiet\">(this one)</span>");
  const metrics::NodeCondition* node = member.condition.get();
  Html rows = html("<tbody class=\"{}\"><tr><th scope=\"row\">{}{}</th>", name_of(member.health()),
                   health_sign(member.health()), name);
  rows.add(cell("Role", role_words(member))).add(cell("Node", state_words(member.node)));
  rows.add(cell("Sentinel", sentinel));
  rows.add(cell("Memory", node != nullptr ? html("<span>{}</span>", page::memory_words(*node)) : Html()));
  rows.add(cell("Disk", node != nullptr ? html("<span>{}</span>", page::disk_words(*node)) : Html())).add("</tr>");
  for (const MemberProblem& problem : member.problems) {
    rows.add("<tr class=\"problem\"><td colspan=\"6\"><p>{} <span class=\"quiet\">{}</span></p></td></tr>",
             problem.cause, problem.next_step);
  }
  return rows.add("</tbody>");
}

}  // namespace

Html health_sign(Health health) {
  using enum page::Sign;
  return page::sign(health == Health::healthy ? well : health == Health::degraded ? warning : bad);
}

Html member_table(const GroupStatus& status) {
  Html table = html("<table class=\"members\"><thead><tr>");
  for (const char* name : {"Member", "Role", "Node", "Sentinel", "Memory", "Disk"})
    table.add("<th scope=\"col\">{}</th>", name);
  table.add("</tr></thead>");
  for (const MemberRow& member : status.members) table.add(rows_of(member));
  return table.add("</table>");
}

}  // namespace holdfast::sentinel
