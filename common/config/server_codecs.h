// Reads and writes options that take more than one word or follow a rule of their own. See server_options.h.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "common/base/endpoint.h"
#include "common/config/option.h"
#include "common/config/server_options.h"

namespace holdfast::config {

Codec<std::vector<std::string>> bind_codec();
Codec<std::vector<std::string>> host_names_codec();  // as in certificates
// A host and a port on each of several lines. `example` is such a line, for the error message.
Codec<std::vector<Endpoint>> endpoints_codec(std::string example);
Codec<std::vector<int>> oom_values_codec();
Codec<unsigned> shutdown_codec();
Codec<access::DeclaredUsers> users_codec();
Codec<std::vector<std::pair<std::string, std::string>>> rename_codec();
Codec<OutputBufferLimits> output_limits_codec();
Codec<int> hz_codec();
// CONFIG GET shows the number that `auto` stands for, because clients expect one; config files keep `auto`.
Codec<IoThreadCount> io_threads_codec();
Codec<std::vector<double>> percentiles_codec();
Result<> check_proc_title_template(const std::string& text);

}  // namespace holdfast::config
