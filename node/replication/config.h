// The replication options as plain values. The owner of the option registry fills them in at startup and after each
// CONFIG SET; the state machines in this folder only read them.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "common/time/clock.h"

namespace holdfast::net {
class Encryption;
}

namespace holdfast::node {

// The rows of node/options bind to these members. The initialisers are the defaults.
struct ReplicationOptions {
  // As a replica.
  std::string primary_user;      // masteruser; "": authenticate with the password alone
  std::string primary_password;  // masterauth; "": do not authenticate
  bool serve_stale_data = true;
  bool read_only = true;
  bool announced = true;
  bool guard_empty_primary = false;
  bool stop_on_unapplied = false;  // follow no further once a command of the primary could not be applied
  int priority = 100;
  std::string announce_ip;
  uint16_t announce_port = 0;  // 0: `port`

  // As a primary.
  uint64_t backlog_size_bytes = 1024 * 1024;                // at least 16 KB is kept
  uint64_t spill_limit_bytes = 16ull * 1024 * 1024 * 1024;  // 0: the stream stays in memory
  Seconds backlog_ttl{3600};                                // 0: kept forever
  Seconds ping_period{10};
  bool diskless_sync = true;
  Seconds diskless_delay{5};
  int diskless_max_replicas = 0;     // 0: no limit
  int min_replicas_to_write = 0;     // 0: off
  Seconds min_replicas_max_lag{10};  // 0: off

  // Both.
  Seconds timeout{60};
  bool disable_tcp_nodelay = false;
  bool step_down_on_hello = true;
  Millis isolation_timeout{0};    // isolated-primary-timeout; 0: off
  Millis recovery_timeout{3000};  // primary-recovery-timeout; 0: off
  bool strict = false;            // strict-mode
  std::string group_name;         // "": the node has not joined a group by name
  std::vector<std::string> group_members;
};

// Adds the values that derive from other options.
struct ReplicationConfig : ReplicationOptions {
  std::string site_name;
  bool may_vote = true;                   // in strict mode: this copy of the data may count
  bool has_log = false;                   // the next process reads the append-only file
  bool cache = false;                     // the node has neither an AOF nor save points
  bool syncs_each_write = false;          // into that: appendfsync always
  uint16_t port = 6379;                   // the port announced to the primary if announce_port is 0
  uint16_t other_port = 0;                // of port and tls-port the one that is not announced; 0: none
  uint16_t plain_port = 0;                // what a sentinel without TLS connects to, if that is not `port`; 0: none
  std::string bind_source;                // bind-source-addr; "": any
  net::Encryption* encryption = nullptr;  // of the link to the primary (tls-replication); null: none
  const std::vector<std::string>* file_passwords = nullptr;  // what masterauth-file has at the moment

  // client-output-buffer-limit replica <hard> <soft> <seconds>; 0: no limit
  uint64_t output_hard_limit_bytes = 256ull * 1024 * 1024;
  uint64_t output_soft_limit_bytes = 64ull * 1024 * 1024;
  Seconds output_soft_limit_period{60};

  std::string directory = ".";  // dir: where payloads are spooled
  // dbfilename, if a loaded payload becomes this node's own dump (repl-diskless-load, rdb-del-sync-files); empty if the
  // payload is removed after loading.
  std::string kept_payload;
};

}  // namespace holdfast::node
