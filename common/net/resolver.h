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
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/result.h"
#include "common/time/clock.h"

namespace holdfast::net {

class Resolver {
 public:
  static constexpr size_t kMaxThreads = 16;  // for each event loop; further names wait for their turn

  static constexpr Seconds kFresh{1};
  static constexpr Millis kPatience{250};
  static constexpr Seconds kPrefetchPeriod{10};

  using Addresses = Result<std::vector<boost::asio::ip::address>>;  // at least one, the preferred first
  using Done = std::function<void(const Addresses& addresses)>;
  using Query = std::function<Addresses(const std::string& name)>;  // blocks, and runs on another thread

  static Addresses ask_system(const std::string& name);

  explicit Resolver(boost::asio::io_context& io, Query query = ask_system) : io_(io), query_(std::move(query)) {}
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  // Calls `done` once from the event loop, unless this resolver is cancelled or destroyed first.
  void look_up(const std::string& name, Done done);
  // Does the same for a connection that must not depend on DNS. It reuses the event loop's last result for kFresh, and after
  // that whenever the lookup fails or takes longer than kPatience. Only a name that has never resolved can fail.
  void locate(const std::string& name, Done done);
  // Prepares locate() for a host that may be needed during a DNS outage. Call it regularly; it ignores IP addresses.
  void prefetch(const std::string& host);
  // These pass the results that locate() falls back on to another process.
  using Remembered = std::map<std::string, std::vector<std::string>>;
  Remembered remembered() const;
  void remember(const Remembered& names);
  void cancel() { wanted_.reset(); }

 private:
  boost::asio::io_context& io_;
  const Query query_;
  std::shared_ptr<bool> wanted_;  // the requests since the last cancel() refer to it
};

}  // namespace holdfast::net
