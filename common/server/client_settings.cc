#include "common/server/client_settings.h"

namespace holdfast::server {

namespace {

OutputLimit output_limit(const config::ServerOptions& options, config::ClientClass of) {
  const config::OutputBufferLimit& limit = options.output_buffer_limit(of);
  return {limit.hard_bytes, limit.soft_bytes, limit.soft_period};
}

}  // namespace

void apply_options(const config::ServerOptions& options, ServerSettings& settings) {
  settings.max_clients = options.maxclients;
  settings.idle_timeout = options.timeout;
  settings.tcp_keepalive_seconds = static_cast<int>(options.tcp_keepalive.count());
  settings.protected_mode = options.protected_mode;
  settings.proxy_names = options.tls.proxy_names;
  settings.max_bulk_bytes = static_cast<int64_t>(options.proto_max_bulk_len);
  settings.max_query_bytes = options.client_query_buffer_limit;
  settings.normal = output_limit(options, config::ClientClass::normal);
  settings.replica = output_limit(options, config::ClientClass::replica);
  settings.pubsub = output_limit(options, config::ClientClass::pubsub);
}

}  // namespace holdfast::server
