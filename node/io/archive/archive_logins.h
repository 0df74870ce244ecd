// The archiver's passwords.
#pragma once

#include <vector>

#include "common/access/login.h"
#include "common/config/password_file.h"
#include "node/archive/archive_options.h"

namespace holdfast::node {

class ArchiveLogins {
 public:
  ArchiveLogins(FileSystem& fs, const ArchiveOptions& options)
      : options_(options),
        nodes_(fs, "masterauth", options.masterauth_file),
        sentinels_(fs, "sentinel-pass", options.sentinel_pass_file),
        http_(fs, "http-password", options.http_password_file) {}

  std::vector<config::LateMistake> load() {
    std::vector<config::LateMistake> mistakes;
    nodes_.load(options_.masterauth, mistakes);
    sentinels_.load(options_.sentinel_pass, mistakes);
    http_.load("", mistakes);
    return mistakes;
  }
  void reread() {
    for (config::PasswordFile* file : {&nodes_, &sentinels_, &http_}) file->reread();
  }

  access::Login for_nodes() const { return {options_.masteruser, options_.masterauth, &nodes_.passwords()}; }
  access::Login for_sentinels() const {
    if (options_.sentinel_pass.empty() && !sentinels_.configured()) {
      return {options_.sentinel_user, options_.masterauth, &nodes_.passwords()};
    }
    return {options_.sentinel_user, options_.sentinel_pass, &sentinels_.passwords()};
  }
  const access::Passwords& for_http() const { return http_.passwords(); }

 private:
  const ArchiveOptions& options_;
  config::PasswordFile nodes_, sentinels_, http_;
};

}  // namespace holdfast::node
