// Certificates, keys and rules that the tls-* options name, loaded for use. Never changes once loaded, so connections on
// any thread use it; they keep it for as long as they last.
#pragma once

#include <openssl/types.h>

#include <expected>
#include <memory>
#include <string>
#include <vector>

#include "common/config/tls_options.h"
#include "common/time/clock.h"
#include "common/time/wall_span.h"
#include "common/tls/errors.h"

namespace holdfast::tls {

class Context {
 public:
  // Reads the files. Returns the first problem, if there are any.
  static std::expected<std::shared_ptr<const Context>, Problem> load(const config::TlsOptions& options);
  // Returns all that keeps load() from succeeding.
  static Problems problems(const config::TlsOptions& options);
  ~Context();
  Context(const Context&) = delete;
  Context& operator=(const Context&) = delete;

  SSL_CTX* for_clients() const { return accepting_; }   // to accept them
  SSL_CTX* for_servers() const { return connecting_; }  // to connect to them
  config::TlsUserField user_field() const { return user_field_; }
  // Returns what the operator should know: certificates that others refuse at this time or soon will, and options
  // that do not have the effect they were set for.
  std::vector<std::string> warnings(WallTime now) const;
  // Returns from when to when its own certificate is valid; of two, the one that expires first.
  WallSpan validity() const;

 private:
  Context() = default;
  Problems fill(const config::TlsOptions& options);

  SSL_CTX* accepting_ = nullptr;
  SSL_CTX* connecting_ = nullptr;
  config::TlsUserField user_field_ = config::TlsUserField::off;
  std::string cert_file_, client_cert_file_;  // the latter "" if outgoing connections show the former
  std::vector<std::string> findings_;         // of the load
};

}  // namespace holdfast::tls
