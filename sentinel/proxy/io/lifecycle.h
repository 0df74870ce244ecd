// Carries out the requests to stop and to reload. For a reload, it starts a new process and passes the server's sockets to
// it. The server loses nothing until the commit, so it simply continues if the new process fails. Executor thread only.
#pragma once

#include <sys/types.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <optional>
#include <string_view>
#include <utility>

#include "common/net/timer.h"
#include "sentinel/proxy/io/proxy_server.h"
#include "sentinel/proxy/takeover/anchor.h"
#include "sentinel/proxy/takeover/channel.h"
#include "sentinel/proxy/takeover/launcher.h"
#include "sentinel/proxy/takeover/offer.h"

namespace holdfast::sentinel::proxy {

class Lifecycle {
 public:
  struct Settings {
    const Launcher& launcher;
    Offer offer;
    bool config_from_stdin;
    int signals;   // from receive_signals()
    int lifeline;  // to the Anchor, or -1
  };
  Lifecycle(boost::asio::io_context& io, const Clock& clock, ProxyServer& server, Settings settings);
  ~Lifecycle();

  // Returns something if this process must remain after its server has stopped.
  std::optional<Anchor> take_anchor() { return std::move(anchor_); }

 private:
  using Source = boost::asio::posix::stream_descriptor;
  struct Reload {
    Request request;
    pid_t pid;
    Channel channel;
    net::OwnedDescriptor anchor_end;  // of a new lifeline
    Instant began;
  };

  void watch(Source& source);
  void stop();
  void reload(Request request);
  Result<> launch(Request request);
  void wait_until_prepared();
  void wait_until_settled(Instant deadline);
  Result<size_t> transfer();
  void finish(size_t passed);
  void cancel(std::string_view reason);

  const Clock& clock_;
  ProxyServer& server_;
  Settings settings_;
  Source signals_, lifeline_;
  net::Timer timer_;
  std::optional<Reload> reload_;
  std::optional<Anchor> anchor_;
  bool stopping_ = false;  // on request, or because another process has taken over
  bool replaced_ = false;
};

}  // namespace holdfast::sentinel::proxy
