// Maps what instances are called, addresses in any spelling and host names, to one address each, and back (options
// resolve-hostnames and announce-hostnames). Pure.
//
// The core identifies an instance by its IP address, in canonical spelling, and its port, so that a node is the same
// one whatever a peer, a replica or an operator calls it. Whatever comes in goes through known(), whatever goes out
// through shown(). A name that has no address yet stands for itself. The driver resolves names, again from time to
// time; the last good answer is kept. Names are compared without regard to case, and shown as first seen.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/time/clock.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

bool is_ip_address(const std::string& host);

// Returns whether this address, in canonical spelling, means the host of whoever uses it.
bool is_loopback(const std::string& host);

// Returns the instance that `reporter` means: by a loopback address it means one on its own host.
Endpoint as_meant_by(const Endpoint& reporter, Endpoint told);

// Returns whether an instance can be at this place that others report: an IP address or, if names are allowed, a valid
// host name. Anything else could not be connected to, and in the conf file it would prevent the next start.
bool is_usable(const Endpoint& told, const Globals& globals);

class HostNames {
 public:
  // Returns the address in canonical spelling. Replaces a name by its address if names are allowed; a new name is
  // looked up.
  Endpoint known(const Endpoint& given, const Globals& globals);
  // The same without learning new names: for input that anybody may send.
  Endpoint known_already(const Endpoint& given, const Globals& globals) const;
  // Returns the name under which the instance became known, if names are to be announced, else its address.
  Endpoint shown(const Endpoint& instance, const Globals& globals) const;

  // Returns the zone ("eth0") in which to connect to a link-local address: the first one that was given with such an
  // address. "" for all other addresses.
  std::string zone_of(const Endpoint& instance) const;
  // Adds the zone, for our own conf file and for nodes that are to connect there. (They must call the zone the same.)
  Endpoint with_zone(Endpoint instance) const;

  // Returns whether this instance was given by this name.
  bool named(const Endpoint& instance, std::string_view name) const;
  // Takes the addresses that a name was resolved to; none if that failed. Keeps the present address if it is among
  // them. Returns the new address if it has changed, else "".
  std::string answered(const std::string& name, const std::vector<std::string>& addresses, Instant now);

  // If this instance was given by a name, has that looked up again `period` after its last answer at the latest.
  void hurry(const Endpoint& instance, Nanos period);
  // Returns the names to be resolved now. Each is returned once until it is answered.
  std::vector<std::string> take_due(Instant now);
  Instant next_due() const { return next_; }

 private:
  struct Name {
    std::string address;  // "": none yet
    Instant due;          // Instant::max(): being looked up
    Instant answered_at{};
  };
  struct IgnoringCase {
    using is_transparent = void;
    bool operator()(std::string_view a, std::string_view b) const;
  };
  void find_next();
  std::string in_one_spelling(const std::string& address);

  std::map<std::string, Name, IgnoringCase> names_;
  std::map<Endpoint, std::string> instances_;  // by address, those that were given by name
  std::string zone_;
  Instant next_ = Instant::max();  // the earliest `due`
};

}  // namespace holdfast::sentinel
