// Finds and evicts the keys that a cache's clients had changed before it took a peer's data. Executor thread only.
#pragma once

#include <cstdint>

namespace holdfast::node {

class Node;
namespace sites {
class SiteMachine;
}  // namespace sites

// Each SiteMachine needs a new one.
class OutdatedKeys {
 public:
  // Works for a few milliseconds, and returns whether there is more to do immediately. It must not run within a command.
  bool purge_some(Node& node, sites::SiteMachine& machine);

 private:
  int db_ = 0;
  uint64_t cursor_ = 0;
};

}  // namespace holdfast::node
