// Reads and writes the node's options that take more than one word or follow a rule of their own.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/config/option.h"
#include "node/options/node_options.h"

namespace holdfast::node {

config::Codec<std::vector<SavePoint>> save_codec();
// Accepts "host port", "no one", and "host:port" (a common mistake that can mean nothing else).
config::Codec<std::optional<Endpoint>> replicaof_codec();
// Accepts bytes, or a percentage of what `memory_limit` returns at that moment. CONFIG GET shows bytes, because clients
// expect a number; config files keep the percentage.
config::Codec<MaxMemory> maxmemory_codec(std::function<uint64_t()> memory_limit);
// Accepts any number of the types in command::kBuiltInModules, and stores their ACL categories.
config::Codec<uint32_t> hidden_types_codec();
config::Codec<uint32_t> notify_codec();
// Returns which of the events that these words select are never published; see Option::caveat().
std::string notify_caveat(const config::Words& words);
Result<> check_hostname(const std::string& text);
Result<> check_announced_ip(const std::string& text);  // names will do
Result<> check_client_ipv4(const std::string& text);
Result<> check_client_ipv6(const std::string& text);

}  // namespace holdfast::node
