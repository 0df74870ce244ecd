// Carries the links to one node through the shipped TrunkEnds, in place of a socket for each.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "common/link/trunk_end.h"

namespace holdfast::simulation::proxy {

struct Connection;
class World;

class ModelTrunk final : private link::TrunkEnd::Listener {
 public:
  explicit ModelTrunk(World& world);

  void open(Connection& connection);
  void carry();      // moves some bytes in each direction
  void take_over();  // replaces the proxy's end with a restored copy
  // The proxy loses the trunk. The node does not notice, and still gets what is on its way.
  void cut();
  bool is_cut() const { return cut_; }

 private:
  using TrunkEnd = link::TrunkEnd;

  void readable() override {}
  void writable() override {}
  bool may_buffer_more() const override { return true; }

  void serve_proxy(Connection& connection, TrunkEnd::Channel& channel);
  void serve_node(Connection& connection, TrunkEnd::Channel& channel);
  void deliver(TrunkEnd& from, std::string& wire, TrunkEnd& to);

  World& world_;
  link::WindowBudget budget_;
  std::unique_ptr<TrunkEnd> proxy_;
  TrunkEnd node_;
  std::vector<Connection*> connections_;  // in the order of their channels' IDs
  std::string up_, down_;
  bool cut_ = false;
};

}  // namespace holdfast::simulation::proxy
