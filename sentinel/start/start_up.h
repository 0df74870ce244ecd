// The steps of starting the process that a sentinel and the proxy share.
#pragma once

#include <cstdio>
#include <functional>
#include <string>
#include <string_view>

#include "common/config/command_line.h"
#include "common/config/loader.h"
#include "common/config/server_options.h"
#include "common/http/server.h"

namespace holdfast::sentinel {

void print(std::FILE* to, std::string_view text);
// Log why the process cannot start, and return its exit code. A mistake is one in the configuration.
int refuse(std::string_view reason);
int refuse_mistake(std::string_view reason);

// For --check-config: changes into `dir`, and returns what a start would refuse of the directory, TLS, log and ports.
config::LoadReport check_start(config::ServerOptions& options, const config::Sources& sources,
                               const config::Registry& registry, FileSystem& fs);
// Changes into `dir`, checks the TLS files and opens the log. Returns false after reporting why the process cannot start.
bool prepare_process(config::ServerOptions& options, const config::Sources& sources, const config::Registry& registry,
                     FileSystem& fs);
// Finds the supervisor, and goes to the background if there is none and the options say so. Fails like prepare_process().
bool set_up_supervision(const config::ServerOptions& options, const config::Registry& registry);
bool runs_in_background(const config::ServerOptions& options);

http::ServerOptions http_options(const config::ServerOptions& options, net::Encryption* encryption);

// Tells the supervisor that the process is ready, and keeps the pid file while `serve` runs.
void announce_and_serve(const config::ServerOptions& options, const std::function<void()>& serve);

}  // namespace holdfast::sentinel
