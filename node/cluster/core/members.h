// Who belongs to the cluster, and where: MEET and the handshake that follows, strangers in a member's gossip, and new
// addresses.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/cluster/core/step.h"

namespace holdfast::cluster {

// Takes a member in; the table must not have its id.
Peer& add_member(Step& step, Member member);
// Forgets a member and ends its links. Does nothing to this node itself.
void remove_member(Step& step, NodeId id);

// CLUSTER MEET. A host name is looked up until the handshake would time out, and each of its addresses is greeted.
void meet(Step& step, const Meet& order);
// Begins to make a node known of which only the address is: it is shown under a random id until it says its own. `greet`:
// it does not know us either, so it gets a MEET.
void begin_handshake(Step& step, const Address& address, bool greet);

// A node has said who it is on our own link to it. Returns it if it is the member that the link is for, or has become one
// by this; null if the link is of no use, and ended.
Member* identify(Step& step, LinkId link, const Header& header);

// A member has sent a PING from a new address, perhaps. The replication follows it there.
void learn_address(Step& step, Member& sender, const Link& link, const Header& header);
// This end of a link shows one's own address. `met`: it came with a MEET, whose sender must have typed it.
void learn_own_address(Step& step, const std::string& local_ip, bool met);
// Takes over what a member's PING, PONG or MEET says about the member itself: its names, shard and address for clients.
void learn_details(Step& step, Member& sender, const Header& header, const Gossip& gossip);
void learn_gossip(Step& step, Member& sender, const Gossip& gossip);

// The addresses of a host name. Members that have announced it, and cannot be reached, are tried there.
void learn_look_up(Step& step, const std::string& hostname, const std::vector<std::string>& ips);

// Gives up handshakes that take too long, and looks up who is silent at its address.
void watch_members(Step& step);

}  // namespace holdfast::cluster
