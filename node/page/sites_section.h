// The part of a node's page that shows its site: each site link, and the metadata that the node keeps. Pure.
#pragma once

#include "common/metrics/site_condition.h"
#include "common/page/html.h"

namespace holdfast::node {

page::Html sites_section(const metrics::SiteCondition& site, bool primary);

}  // namespace holdfast::node
