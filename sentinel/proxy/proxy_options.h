// The options of holdfast-sentinel --proxy: its own, and those of a server that apply to it.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/config/loader.h"
#include "common/config/server_options.h"
#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

struct ProxyOptions : config::ServerOptions {
  ProxyOptions() { bind = {"127.0.0.1", "-::1"}; }

  std::string group;
  std::vector<Endpoint> sentinels;
  std::string sentinel_user, sentinel_pass, sentinel_pass_file;
  Millis hold_time{30'000};
  uint64_t max_memory = uint64_t{1} << 30;
  bool share_port = false;
  std::string refused;  // stays empty: the rows that always fail are bound to it
};

// `options` must hold the defaults and outlive the registry.
void add_proxy_rows(config::Registry& registry, ProxyOptions& options);

config::LoadReport load_proxy(const config::Sources& sources, config::Registry& registry, const ProxyOptions& options,
                              FileSystem& fs);

}  // namespace holdfast::sentinel::proxy
