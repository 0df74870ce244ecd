#include "node/io/process/config_driver.h"

#include "common/config/user_lines.h"
#include "common/log/log.h"

namespace holdfast::node {

std::vector<std::pair<std::string, std::string>> ConfigDriver::get(std::span<const std::string_view> globs) const {
  const std::vector<std::string> patterns(globs.begin(), globs.end());
  return registry_.get(patterns);
}

Result<> ConfigDriver::set(std::span<const std::string_view> pairs, bool local_client) {
  std::vector<std::pair<std::string, std::string>> values;
  for (size_t i = 0; i + 1 < pairs.size(); i += 2) values.emplace_back(pairs[i], pairs[i + 1]);
  const bool protected_allowed = config::allowed(options_.enable_protected_configs, local_client);
  if (auto done = registry_.set(values, protected_allowed, node_->loading().has_value()); !done) return done;
  for (const std::string& warning : registry_.warnings_about(values)) log::warning("{}", warning);
  return {};
}

bool ConfigDriver::sensitive(std::string_view name) const {
  const config::Option* option = registry_.find(name);
  return option == nullptr || option->has(config::kSensitive);
}

Result<> ConfigDriver::rewrite(config::RewriteScope scope) {
  config::UserLines users;  // empty if users have a file of their own
  if (options_.aclfile.empty()) {
    users = [this](std::span<const config::Directive> elsewhere) {
      return config::user_lines(node_->server().users, options_.requirepass, elsewhere);
    };
  }
  // In cluster mode nodes.conf says whom a replica follows.
  const std::optional<Endpoint> primary = options_.replicaof;
  if (options_.cluster.enabled) options_.replicaof.reset();
  auto rewritten = config::rewrite_config_file(fs_, config_file_, registry_, options_.others, scope, users);
  options_.replicaof = primary;
  if (rewritten) {
    log::notice("CONFIG REWRITE executed with success.");
  } else {
    log::warning("CONFIG REWRITE failed: {}", rewritten.error().text);
  }
  return rewritten;
}

}  // namespace holdfast::node
