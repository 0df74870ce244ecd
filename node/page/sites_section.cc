#include "node/page/sites_section.h"

#include <algorithm>

#include "common/page/words.h"

namespace holdfast::node {
namespace {

using metrics::SiteCondition;
using page::html;
using page::Html;

Html peer_row(const SiteCondition::Peer& peer) {
  return html("<tr><th scope=\"row\">{}</th><td><b class=\"{}\">{}</b> {}</td><td>{}</td></tr>", peer.name,
              peer.linked() ? "" : "bad", peer.state, peer.reason, page::span_words(Millis(peer.lag_ms)));
}

Html peer_table(const SiteCondition& site) {
  Html shown = html(
      "<table><thead><tr><th scope=\"col\">Peer</th><th scope=\"col\">Site link</th><th scope=\"col\">Lag</th>"
      "</tr></thead><tbody>");
  for (const SiteCondition::Peer& peer : site.peers) shown.add(peer_row(peer));
  return shown.add("</tbody></table>");
}

}  // namespace

Html sites_section(const SiteCondition& site, bool primary) {
  Html shown = html("<section><h2>Site {}</h2>", site.name);
  if (std::ranges::any_of(site.peers, &SiteCondition::Peer::diverged)) {
    shown.add(
        "<p class=\"answer bad\">Diverged sites exchange no writes. Run <code>SITE JOIN</code> at the site whose data "
        "you want to replace.</p>");
  } else if (site.rounds_stalled) {
    shown.add("<p class=\"answer bad\">The rounds are waiting for <b>{}</b>, so no metadata is freed.</p>",
              site.waiting_for);
  }
  if (!site.peers.empty()) {
    shown.add(peer_table(site));
  } else {
    shown.add("<p class=\"answer\">{}</p>", primary ? "There are no site links." : "Only the primary has site links.");
  }
  return shown.add("<p>Metadata: <b>{}</b> of {}, for {}</p></section>", page::size_words(site.metadata_bytes),
                   page::size_words(site.metadata_limit), page::count_words(site.metadata_keys, "key"));
}

}  // namespace holdfast::node
