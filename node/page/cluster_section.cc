#include "node/page/cluster_section.h"

#include <string>

#include "common/page/node_words.h"
#include "common/page/words.h"

namespace holdfast::node {
namespace {

using Health = ClusterFacts::Health;
using page::html;
using page::Html;

std::string_view health_words(Health health) {
  switch (health) {
    case Health::up:
      return "";
    case Health::suspected:
      return "does not respond to this node";
    case Health::failed:
      return "is down";
  }
  return "";
}

Html replica_item(const ClusterFacts::Replica& replica) {
  const std::string_view trouble = health_words(replica.health);
  const std::string words = trouble.empty() ? page::lag_words(replica.behind_bytes) : std::string(trouble);
  return html("<li><b>{}</b> {}{}</li>", address_text(replica.address), words,
              replica.next ? ", next to be promoted" : "");
}

Html shard_row(const ClusterFacts::Shard& shard) {
  const std::string_view trouble = health_words(shard.health);
  Html row = html("<tr><th scope=\"row\">{}</th><td>{}</td><td><b>{}</b>{}", shard.slots,
                  page::count_words(shard.slot_count, "slot"), address_text(shard.primary),
                  shard.of_this_node ? " (this node's shard)" : "");
  if (!trouble.empty()) row.add(" <span class=\"bad\">{}</span>", trouble);
  row.add("</td><td>");
  if (shard.replicas.empty()) {
    row.add("<span class=\"bad\">no replica to promote</span>");
  } else {
    row.add("<ul>");
    for (const ClusterFacts::Replica& replica : shard.replicas) row.add(replica_item(replica));
    row.add("</ul>");
  }
  return row.add("</td></tr>");
}

}  // namespace

Html cluster_section(const ClusterFacts& cluster) {
  Html shown =
      html("<section><h2>Cluster</h2><p class=\"answer{}\">{}</p>", cluster.ok ? "" : " bad",
           cluster.ok ? "This node serves all requests for its slots."
                      : "The cluster is down: some slots have no primary, or this node cannot reach a majority.");
  if (cluster.unowned_slots > 0) {
    shown.add("<p class=\"bad\">No node owns {}.</p>", page::count_words(cluster.unowned_slots, "slot"));
  }
  if (cluster.shards.empty()) return shown.add("</section>");
  shown.add(
      "<table><thead><tr><th scope=\"col\">Slots</th><th scope=\"col\"></th><th scope=\"col\">Primary</th><th "
      "scope=\"col\">Replicas</th></tr></thead><tbody>");
  for (const ClusterFacts::Shard& shard : cluster.shards) shown.add(shard_row(shard));
  return shown.add("</tbody></table></section>");
}

}  // namespace holdfast::node
