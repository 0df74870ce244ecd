#include "sentinel/proxy/io/proxy_passwords.h"

#include "common/time/clock.h"

namespace holdfast::sentinel::proxy {

ProxyPasswords::ProxyPasswords(FileSystem& fs, const ProxyOptions& options)
    : options_(options),
      sentinel_file_(fs, "sentinel-pass", options.sentinel_pass_file),
      masterauth_file_(fs, "masterauth", options.masterauth_file),
      http_file_(fs, "http-password", options.http_password_file) {}

std::vector<config::LateMistake> ProxyPasswords::load() {
  std::vector<config::LateMistake> mistakes;
  sentinel_file_.load(options_.sentinel_pass, mistakes);
  masterauth_file_.load("", mistakes);
  http_file_.load("", mistakes);
  of_clients_.use(masterauth_file_.passwords());
  return mistakes;
}

void ProxyPasswords::watch(net::Timer& timer) {
  timer.start(Seconds(1), [this, &timer] {
    sentinel_file_.reread();
    http_file_.reread();
    if (masterauth_file_.reread()) of_clients_.use(masterauth_file_.passwords());
    watch(timer);
  });
}

access::Login ProxyPasswords::login_to_sentinels() const {
  return {options_.sentinel_user, options_.sentinel_pass, &sentinel_file_.passwords()};
}

}  // namespace holdfast::sentinel::proxy
