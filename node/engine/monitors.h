// Shows executed commands to the clients in MONITOR. Executor thread only.
#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "common/session/session.h"

namespace holdfast::node {

struct Call;

class Monitors {
 public:
  void add(server::Session& session);
  void remove(server::Session& session) { std::erase(sessions_, &session); }
  size_t size() const { return sessions_.size(); }

  // Shows this command to the clients, once, unless its row excludes it.
  void feed(Call& call) {
    if (!sessions_.empty()) send(call);
  }

 private:
  void send(Call& call);
  void drop_those_without_room(Call& call);

  std::vector<server::Session*> sessions_;
};

}  // namespace holdfast::node
