// A connection that shares its socket with others, so that the socket's events say nothing about it. It reports its own,
// and Stream passes them on. Executor thread only.
#pragma once

#include "common/net/transport.h"

namespace holdfast::net {

class SharedTransport : public Transport {
 public:
  // These functions may be called in the middle of other work, so they must only note what there is to do.
  class Observer {
   public:
    virtual void input_arrived() = 0;
    virtual void output_possible() = 0;
    virtual bool may_buffer_more() const = 0;  // see StreamEvents

   protected:
    ~Observer() = default;
  };

  // Also reports what has already arrived. `observer` may be null.
  virtual void report_to(Observer* observer) = 0;
  // Returns whether input or its end has reached this host, but not read_some().
  virtual bool has_unread_input() = 0;
  // From now on, what is written goes to the kernel immediately, instead of waiting for the other connections' output.
  virtual void write_through() = 0;

  SharedTransport* shared() final { return this; }

 protected:
  explicit SharedTransport(int fd) : Transport(fd, false) {}
};

}  // namespace holdfast::net
