// Keeps the proxy's first process alive after a takeover, because a container or a supervisor would take its exit for the
// end of the proxy.
//
// The anchor forwards its requests through a socket pair, the lifeline, whose other end each process passes to the next.
// The serving process stops when the anchor's end is closed, and the anchor exits when no process has the other end.
#pragma once

#include <utility>

#include "common/net/owned_descriptor.h"
#include "sentinel/proxy/takeover/requests.h"

namespace holdfast::sentinel::proxy {

class Anchor {
 public:
  // Makes this process the parent of all later ones, and lets the kernel reap them.
  static void adopt_descendants();

  explicit Anchor(net::OwnedDescriptor lifeline) : lifeline_(std::move(lifeline)) {}

  void forward(Request request);
  // Forwards the requests from `signals` until the other processes have exited. Returns whether it asked them to.
  bool wait(int signals);

 private:
  net::OwnedDescriptor lifeline_;
};

}  // namespace holdfast::sentinel::proxy
