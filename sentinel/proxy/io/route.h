// Where a client gets its connections: from the primary's Upstream, or from the ReadRouter. Executor thread only.
#pragma once

#include <string_view>

namespace holdfast::sentinel::proxy {

class Client;

class Route {
 public:
  static constexpr std::string_view kSilentHost = "its host does not respond";  // a problem for attempt_failed()

  virtual void enter(Client& client) = 0;  // it needs a connection
  virtual void leave(Client& client) = 0;  // ends its wait or its attempt, and closes its connection to the node
  virtual void attempt_succeeded(Client& client) = 0;
  virtual void attempt_failed(Client& client, std::string_view problem) = 0;
  virtual bool is_down() const = 0;

 protected:
  ~Route() = default;
};

}  // namespace holdfast::sentinel::proxy
