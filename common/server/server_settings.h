// What the owner of a server sets, and what the server counts.
#pragma once

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "common/time/clock.h"

namespace holdfast::server {

struct OutputLimit {
  uint64_t hard_bytes = 0;  // 0: none
  uint64_t soft_bytes = 0;
  Seconds soft_period{0};
};

// How clients' reply buffers are sized (DEBUG REPLYBUFFER changes it).
struct ReplyBufferSettings {
  static constexpr Nanos kPeakReset = Seconds(5);
  Nanos peak_reset = kPeakReset;  // how often the peak of waiting bytes is reset; negative: never
  bool resizing = true;
};

// Settings that the owner may change at any time, as CONFIG SET does. They apply from then on.
struct ServerSettings {
  uint32_t max_clients = 10000;
  Seconds idle_timeout{0};  // 0: never
  int tcp_keepalive_seconds = 300;
  bool protected_mode = true;
  int answers_as = 0x070000;  // the version_number() of the Redis whose replies clients get
  int64_t max_bulk_bytes = 512 * 1024 * 1024;
  uint64_t max_query_bytes = 1024 * 1024 * 1024;
  Nanos max_turn_interval{0};  // see TurnPacer; 0 disables it
  ReplyBufferSettings reply_buffer;
  std::vector<std::string> proxy_names;  // tls-proxy-names
  OutputLimit normal, replica{256 << 20, 64 << 20, Seconds(60)}, pubsub{32 << 20, 8 << 20, Seconds(60)};
};

struct ServerStats {
  uint64_t connections_received = 0;
  uint64_t rejected_connections = 0;
  uint64_t input_bytes = 0, output_bytes = 0;
  uint64_t reads = 0, writes = 0;
  uint64_t threaded_reads = 0, threaded_writes = 0;  // of them by I/O threads
  uint64_t turn_pauses = 0;
  uint64_t output_limit_disconnections = 0;
  uint64_t query_limit_disconnections = 0;
  uint64_t evicted_clients = 0;
  uint64_t protocol_errors = 0;
  uint64_t reply_buffer_shrinks = 0, reply_buffer_expands = 0;
  struct OfThread {
    uint64_t reads = 0, writes = 0;
  };
  std::array<OfThread, 128> by_thread{};  // The executor is the first, and io-threads is at most 128.
};

}  // namespace holdfast::server
