// The `tls-*` options that decide how connections are encrypted. (`tls-port` is among the server's.)
#pragma once

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace holdfast::config {

enum class TlsAuthClients : uint8_t { no, yes, optional };
enum class TlsUserField : uint8_t { off, common_name, uri };

struct TlsOptions {
  std::string cert_file, key_file, key_file_pass;
  std::string client_cert_file, client_key_file, client_key_file_pass;  // of outgoing connections; "": those above
  std::string dh_params_file, ca_cert_file, ca_cert_dir;
  TlsAuthClients auth_clients = TlsAuthClients::yes;
  TlsUserField user_field = TlsUserField::off;
  bool verify_names = false;
  std::vector<std::string> peer_names, proxy_names;
  bool replication = false, cluster = false;
  std::string protocols, ciphers, ciphersuites;
  bool prefer_server_ciphers = false, session_caching = true;
  int session_cache_size = 20480;
  std::chrono::seconds session_cache_timeout{300};

  bool operator==(const TlsOptions&) const = default;
};

}  // namespace holdfast::config
