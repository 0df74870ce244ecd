// What a new process has received from the proxy that started it, before that proxy passes its clients.
#pragma once

#include <string_view>

#include "common/net/inherited_sockets.h"
#include "sentinel/proxy/takeover/channel.h"
#include "sentinel/proxy/takeover/launcher.h"
#include "sentinel/proxy/takeover/offer.h"

namespace holdfast::sentinel::proxy {

struct Predecessor {
  // Fills in the members. Fails if a proxy for `group` cannot take over.
  Result<> receive_offer(std::string_view group);

  // Only the old process may time out. Otherwise it could commit just as this one gives up.
  Channel channel{net::OwnedDescriptor(Launcher::kChannel), Channel::kNoLimit};
  Offer offer;
  net::InheritedSockets listeners;
  net::OwnedDescriptor lifeline;  // open if there is an Anchor
};

}  // namespace holdfast::sentinel::proxy
