// The options of holdfast-sentinel --proxy: its own, and those of a server that apply to it.
#pragma once

#include <array>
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

  struct ClientPort {
    const char* option;
    uint16_t number;  // 0: disabled
    bool encrypted, read_only;
  };
  std::array<ClientPort, 4> client_ports() const;
  bool has_read_port() const { return read_port != 0 || read_tls_port != 0; }
  // Returns the options for the checks that all servers share, in which a read port stands in for a disabled one.
  config::ServerOptions as_server() const;

  std::string group;
  std::vector<Endpoint> sentinels;
  std::string sentinel_user, sentinel_pass, sentinel_pass_file;
  Millis hold_time{30'000};
  uint64_t max_memory = uint64_t{1} << 30;
  bool share_port = false;
  bool disconnect_tracking = false;
  uint16_t read_port = 0, read_tls_port = 0;
  Millis read_max_lag{5000};
  std::string availability_zone;
  std::string refused;  // stays empty: the rows that always fail are bound to it
};

// `options` must hold the defaults and outlive the registry.
void add_proxy_rows(config::Registry& registry, ProxyOptions& options);

config::LoadReport load_proxy(const config::Sources& sources, config::Registry& registry, const ProxyOptions& options,
                              FileSystem& fs);

}  // namespace holdfast::sentinel::proxy
