// The base of the worlds that contain sentinels. It owns the sentinel processes and carries the traffic on their
// connections. The derived world supplies the data nodes and observes what the sentinels do.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "sentinel/model/actions.h"
#include "tests/simulation/kit/simulation.h"
#include "tests/simulation/sentinel/planted_faults.h"
#include "tests/simulation/sentinel/server.h"

namespace holdfast::simulation {

class SentinelProcess;

class Surroundings : public Simulation {
 public:
  Surroundings(uint64_t seed, bool traced);
  ~Surroundings() override;

  virtual std::unique_ptr<PlantedFault> plant() const = 0;  // null if no fault is planted
  const sentinel::Timings& timings() const { return timings_; }
  Server* process_at(const Endpoint& address);
  Server& nowhere() { return nowhere_; }  // stands for every address that no host has

  void accepted(Server& server, const ClientLink& client) { server.clients.push_back(client); }
  void client_closed(SentinelProcess& client, Server& server, sentinel::LinkId link);
  void drop_client(Server& server, const ClientLink& client);
  void server_vanished(Server& server);
  virtual void serve(Server& server, const ClientLink& client, const sentinel::SendRequest& request) = 0;
  void reply(Server& server, const ClientLink& client, sentinel::RequestId id, std::vector<sentinel::Reply> replies);
  // Sends a message on the hello channel to the sentinels that have subscribed to it on this node.
  void tell_sentinels(Server& node, const std::string& text);

  // Looks up a name for a sentinel. Only worlds that use names reply.
  virtual void look_up(SentinelProcess&, const std::string&) {}

  // Returns whether the process crashes here, between two steps that must appear atomic.
  virtual bool crashes_now(SentinelProcess& process) = 0;
  virtual void saved(SentinelProcess& process, const sentinel::PersistentState& state) = 0;
  virtual void voted(SentinelProcess& process, const RunId& leader, sentinel::Epoch epoch, const Endpoint& primary) = 0;
  virtual void noticed(SentinelProcess& process, const sentinel::Notice& notice) = 0;
  virtual void sending(SentinelProcess& process, Server& server, const sentinel::Request& request) = 0;
  virtual void replying(Server& server, SentinelProcess& client, const std::vector<sentinel::Reply>& replies) = 0;
  virtual void sentinel_crashed(SentinelProcess& process) = 0;

 protected:
  void add_server(Server& server) { by_address_[server.address] = &server; }
  void remove_server(const Server& server) { by_address_.erase(server.address); }
  SentinelProcess& add_sentinel(size_t host);
  void restart_later(SentinelProcess& process, Nanos down_for);

  sentinel::Timings timings_;
  std::vector<std::unique_ptr<SentinelProcess>> sentinels_;

 private:
  std::map<Endpoint, Server*> by_address_;
  Server nowhere_{{.up = false, .vanished = true}};
};

}  // namespace holdfast::simulation
