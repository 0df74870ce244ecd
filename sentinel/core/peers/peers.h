// The other sentinels that are known. Each has one connection, shared by all primaries that both monitor. What it
// reports about one of them is in the PeerView of that primary.
#pragma once

#include <map>
#include <memory>

#include "sentinel/core/links/connections.h"
#include "sentinel/core/monitored/step.h"

namespace holdfast::sentinel {

class Peers {
 public:
  explicit Peers(Connections& connections) : connections_(connections) {}

  // Adds a sentinel of this primary. `found` is false if it was read from the conf file.
  PeerView& learn(Step& step, MonitoredPrimary& p, const RunId& id, const Endpoint& address, bool found);
  // As learn(), for a sentinel that has just been heard. It replaces any other that was known at this address.
  PeerView& meet(Step& step, MonitoredPrimary& p, const RunId& id, const Endpoint& address);
  // Moves the peer, and announces and saves its new address.
  void switch_address(Step& step, const MonitoredPrimary& p, Peer& peer, const Endpoint& address);
  // Removes a sentinel from this primary, and forgets it if it has no other.
  void drop(Step& step, MonitoredPrimary& p, RunId id);  // by value: it may be the key that goes
  void move(Step& step, Peer& peer, const Endpoint& address);
  // Forgets all sentinels of this primary but those that can be reached. These have some seconds to say that they watch
  // it.
  void begin_anew(Step& step, MonitoredPrimary& p);
  // Drops those that have not.
  void drop_unconfirmed(Step& step, MonitoredPrimary& p);

  // Recomputes how often each sentinel is sent a PING: as often as any of its primaries requires. To be called when
  // settings change.
  void refresh_periods(Step& step);
  // Schedules a look at all of them. `new_login`: our password for them has changed, so they are connected again.
  void renew(Step& step, bool new_login);

  // Keeps all that are due connected, and sends them PINGs.
  void watch(Step& step);
  Instant next_due() const;
  // This process was stalled for `late`, so that time does not count as their silence.
  void excuse(Step& step, Nanos late);

  void connected(Step& step, Peer& peer);
  void disconnected(Step& step, Peer& peer, LinkEnd how);
  // Notes who answers at the peer's address. If it is another sentinel, closes the connection.
  void on_identity(Step& step, Peer& peer, const Reply& reply);
  void on_ping(Step& step, Peer& peer, const PendingRequest& request, const Reply& reply);

  // Returns the sentinels that were given by this host name.
  std::vector<Peer*> named(const HostNames& names, std::string_view name) const;

  // Returns the address by which to ask this peer about a primary: the one it uses itself, if known, because it may
  // compare them as texts.
  static Endpoint primary_as_called_by(const Step& step, const PeerView& view, const MonitoredPrimary& p);
  // Returns the primary that the sentinel at this address means by `told`.
  static Endpoint primary_as_meant_by(Step& step, const MonitoredPrimary& p, const Endpoint& peer,
                                      const Endpoint& told);

  // Returns how to connect to the sentinel at this address.
  static ConnectLink target_of(const Step& step, const Endpoint& address);

 private:
  void watch(Step& step, Peer& peer);
  static void identified(Step& step, Peer& peer);

  Connections& connections_;
  std::map<RunId, std::unique_ptr<Peer>> peers_;
};

}  // namespace holdfast::sentinel
