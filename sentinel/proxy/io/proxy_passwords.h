// The proxy's password files: sentinel-pass-file, masterauth-file and http-password-file. Executor thread only.
#pragma once

#include <vector>

#include "common/access/login.h"
#include "common/config/loader.h"
#include "common/config/password_file.h"
#include "common/fs/file_system.h"
#include "common/net/timer.h"
#include "sentinel/proxy/core/known_passwords.h"
#include "sentinel/proxy/proxy_options.h"

namespace holdfast::sentinel::proxy {

class ProxyPasswords {
 public:
  ProxyPasswords(FileSystem& fs, const ProxyOptions& options);

  // Reads the files. Returns the mistakes with which the proxy must not start.
  std::vector<config::LateMistake> load();
  // Rereads the files every second, for as long as the timer exists.
  void watch(net::Timer& timer);

  access::Login login_to_sentinels() const;
  const KnownPasswords& of_clients() const { return of_clients_; }
  const access::Passwords& for_http() const { return http_file_.passwords(); }

  void describe(Fields& field);  // see server_takeover.cc

 private:
  const ProxyOptions& options_;
  config::PasswordFile sentinel_file_, masterauth_file_, http_file_;
  KnownPasswords of_clients_;
};

}  // namespace holdfast::sentinel::proxy
