// What commands know of a client that comes through the proxy. Session::link points to it. Executor thread only.
#pragma once

#include <string_view>

namespace holdfast::server {

class SessionLink {
 public:
  virtual ~SessionLink() = default;

  virtual std::string_view origin() const = 0;   // the client's address, as the proxy reports it
  bool read_only() const { return read_only_; }  // it comes from the read port; no command changes that
  virtual bool is_silent() const = 0;            // its proxy has stopped responding while the client was blocked

  // Report the parts of the connection's state that cannot be read from the session afterwards, or only at great cost.
  virtual void logged_in(std::string_view user, std::string_view password) = 0;
  virtual void logged_out() = 0;
  // `command` is the one that subscribes: "subscribe", "psubscribe" or "ssubscribe".
  virtual void subscription_changed(std::string_view command, std::string_view name, bool subscribed) = 0;

 protected:
  bool read_only_ = false;
};

}  // namespace holdfast::server
