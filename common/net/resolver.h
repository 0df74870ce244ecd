// Looks up host names in the background. Executor thread only.
//
// Asio's resolver runs all lookups of an event loop on one thread, where a name whose server is silent delays every
// other. Here each name has a thread while it is being looked up. Requests for the same name share the lookup in
// progress, so retries do not pile up during a DNS outage, and the loop's end waits for none.
#pragma once

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/address.hpp>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"

namespace holdfast::net {

class Resolver {
 public:
  static constexpr size_t kMaxThreads = 16;  // for each event loop; further names wait for their turn

  using Addresses = Result<std::vector<boost::asio::ip::address>>;  // at least one, the preferred first
  using Done = std::function<void(const Addresses& addresses)>;
  using Query = std::function<Addresses(const std::string& name)>;  // blocks, and runs on another thread

  static Addresses ask_system(const std::string& name);

  explicit Resolver(boost::asio::io_context& io, Query query = ask_system) : io_(io), query_(std::move(query)) {}
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` once from the event loop, unless this resolver is cancelled or destroyed first.
  void look_up(const std::string& name, Done done);
  void cancel() { wanted_.reset(); }

 private:
  boost::asio::io_context& io_;
  const Query query_;
  std::shared_ptr<bool> wanted_;  // the requests since the last cancel() refer to it
};

}  // namespace holdfast::net
