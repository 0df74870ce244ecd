#include "sentinel/proxy/takeover/predecessor.h"

#include <utility>

namespace holdfast::sentinel::proxy {

Result<> Predecessor::receive_offer(std::string_view group) {
  auto message = channel.receive("offer");
  if (!message) return std::unexpected(message.error());
  Fields fields(message->body);
  offer.describe(fields);
  if (offer.version > Offer::kVersion) return fail("the program is too old to take over, so this requires a restart");
  if (offer.group != group) return fail("changing proxy-group requires a restart");
  if (offer.supervision == Supervision::anchor && !message->sockets.empty()) {
    lifeline = std::move(message->sockets.back());
    message->sockets.pop_back();
  }
  for (net::OwnedDescriptor& socket : message->sockets) listeners.add(std::move(socket));
  return fields.result();
}

}  // namespace holdfast::sentinel::proxy
