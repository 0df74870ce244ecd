// A group's proxy, with the shipped PrimaryLocator and ProxiedClient, and a client that pipelines increments through it.
// After a disconnection, the client reconnects but does not repeat its requests.
#pragma once

#include "sentinel/proxy/core/primary_locator.h"
#include "sentinel/proxy/core/proxied_client.h"
#include "tests/simulation/site_groups/group.h"

namespace holdfast::simulation::sites {

// Takes any number of bytes from the front of a pipe, and often all of them.
std::string take_piece(std::string& pipe, RandomSource& random);

class Proxy {
 public:
  explicit Proxy(Group& group);

  void send_request();
  void step();
  // Closes the connection to the node after any of the bytes on it.
  void interrupt();
  // Lets nothing more arrive on the present connection.
  void lose_replies() { loses_replies_ = true; }
  // Returns the process to which it leads connections, if that is a primary.
  GroupPrimary* target() const;
  bool is_idle() const { return answered_ == requests_.size(); }
  // Checks the requests against the writes that the sites have in the end.
  void check(const Writes& kept, bool keeps_acknowledged) const;

  bool may_disconnect = true;

 private:
  void ask_sentinel();
  void read_replies();

  Group& group_;
  sentinel::proxy::PrimaryLocator locator_;
  Instant next_question_at_;
  sentinel::proxy::ProxiedClient client_;
  std::shared_ptr<ProxyLink> link_;
  std::vector<ProxiedRequest> requests_;
  size_t answered_ = 0;
  bool loses_replies_ = false;
};

}  // namespace holdfast::simulation::sites
