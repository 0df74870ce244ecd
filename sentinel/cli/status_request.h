// The words after `holdfast-sentinel --status`: which sentinel is asked, for what, and how the answer is shown. Pure.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "common/base/endpoint.h"
#include "common/base/result.h"

namespace holdfast::sentinel::cli {

struct StatusRequest {
  Endpoint sentinel{"127.0.0.1", 26379};
  std::string user, password;  // "": does not log in
  std::string password_file;   // replaces `password`
  bool tls = false, verify_names = false;
  std::string ca_certificate, certificate, key;  // files, for TLS
  std::string group;                             // "": all
  bool history = false;                          // only the last failovers, and all that are known of them
  bool json = false;
  bool watch = false;
  bool help = false;
};

extern const std::string_view kStatusUsage;

// `password`: what REDISCLI_AUTH holds; an option overrides it.
Result<StatusRequest> parse_status_request(std::span<const std::string> words, std::string_view password);

}  // namespace holdfast::sentinel::cli
