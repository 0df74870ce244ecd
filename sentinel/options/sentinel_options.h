// The sentinel's options: those of any server, and the `sentinel ...` lines of its file as they stand.
//
// Ordinary directives of a data node are accepted, since files rewritten by redis-sentinel hold some, and have no
// effect. The lines are kept in order for sentinel/state to interpret; their mistakes are reported through
// config::fatal_block with the line's number and text. Owned and read by the sentinel's main thread.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "common/config/directives.h"
#include "common/config/server_options.h"
#include "sentinel/model/join_options.h"

namespace holdfast::sentinel {

inline constexpr uint16_t kDefaultPort = 26379;

struct SentinelLine {
  config::Words words;  // without the word "sentinel"
  std::string file;     // "" for the main text
  int line = 0;
  std::string text;  // what may be shown of it
  config::Origin origin = config::Origin::own;
  bool operator==(const SentinelLine&) const = default;
};

struct SentinelOptions : config::ServerOptions {
  SentinelOptions() {
    port = kDefaultPort;
    protected_mode = false;
  }
  std::string announce_domain;
  std::string group_name;
  std::vector<std::string> group_members;
  size_t group_size = 3;
  // Returns nothing unless group-name is set.
  std::optional<JoinOptions> join() const;

  std::vector<SentinelLine> lines;
  // `sentinel` and `user` lines that stand in included files and on the command line, which no rewrite reaches.
  std::vector<config::Directive> elsewhere;
};

// Adds the rows. `options` must hold the defaults and outlive the registry.
void add_sentinel_rows(config::Registry& registry, SentinelOptions& options);

// Loads a whole configuration into the options and their `lines`.
config::LoadReport load_sentinel(const config::Sources& sources, config::Registry& registry, SentinelOptions& options,
                                 FileSystem& fs);

}  // namespace holdfast::sentinel
