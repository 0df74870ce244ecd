// What a simulated sentinel process finds around it: time, the network, the other processes, and who watches what it does.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/base/random.h"
#include "sentinel/model/actions.h"
#include "tests/simulation/kit/event_queue.h"
#include "tests/simulation/sentinel/network.h"
#include "tests/simulation/sentinel/planted_faults.h"
#include "tests/simulation/sentinel/process.h"

namespace holdfast::simulation {

class SentinelProcess;

class Surroundings {
 public:
  virtual ~Surroundings() = default;
  virtual EventQueue& events() = 0;
  virtual Network& network() = 0;
  virtual RandomSource& random() = 0;
  virtual std::unique_ptr<PlantedFault> plant() const = 0;  // null: none
  virtual const sentinel::Timings& timings() const = 0;
  virtual void fail(const std::string& text) = 0;
  virtual Process* process_at(const Endpoint& address) = 0;

  void accepted(Process& server, const ClientLink& client) { server.clients.push_back(client); }
  virtual void client_closed(SentinelProcess& client, Process& server, sentinel::LinkId link) = 0;
  virtual void server_vanished(Process& server) = 0;
  virtual void serve(Process& server, const ClientLink& client, const sentinel::SendRequest& request) = 0;
  virtual void reply(Process& server, const ClientLink& client, sentinel::RequestId id,
                     std::vector<sentinel::Reply> replies) = 0;

  // Returns whether the process crashes here, between two steps that must not be told apart.
  virtual bool crashes_now(SentinelProcess& process) = 0;
  virtual void saved(SentinelProcess& process, const sentinel::PersistentState& state) = 0;
  virtual void voted(SentinelProcess& process, const RunId& leader, sentinel::Epoch epoch, const Endpoint& primary) = 0;
  virtual void noticed(SentinelProcess& process, const sentinel::Notice& notice) = 0;
  virtual void sending(SentinelProcess& process, Process& server, const sentinel::Request& request) = 0;
  virtual void sentinel_crashed(SentinelProcess& process) = 0;
};

}  // namespace holdfast::simulation
