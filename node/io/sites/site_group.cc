#include "node/io/sites/site_group.h"

#include <utility>

#include "node/engine/admission.h"
#include "node/engine/node.h"
#include "node/io/replication/replication_host.h"
#include "node/role/role_machine.h"

namespace holdfast::node {

SiteGroup::SiteGroup(Node& node, RoleMachine& role, ReplicationHostDriver& host, Events events)
    : node_(node), role_(role) {
  host.on_site_stop(std::move(events.stop));
  host.on_site_start([this, start = std::move(events.start)](bool complete) {
    complete_ = complete && node_.site().configured;
    start();
  });
}

bool SiteGroup::is_confirmed_primary() const { return role_.site().leads(); }

sites::Takeover SiteGroup::take_over() {
  return std::exchange(complete_, false) ? sites::Takeover::complete : sites::Takeover::incomplete;
}

bool SiteGroup::is_cache() const { return role_.site().is_cache(); }

bool SiteGroup::stream_frozen() const { return pauses_stream(node_.admission().write_status()); }

uint64_t SiteGroup::epoch() const { return role_.site().epoch(); }

bool SiteGroup::replicas_have_site_name() const { return role_.site_durability().replicas_have_site_name(); }

bool SiteGroup::repeats_writes() const { return role_.site().repeats_writes(); }

int64_t SiteGroup::request_durability() { return role_.site_durability().request(); }

sites::Durability SiteGroup::durability(int64_t ticket) const { return role_.site_durability().check(ticket); }

}  // namespace holdfast::node
