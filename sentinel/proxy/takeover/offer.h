// The first message of a takeover, which carries the listening sockets, and the reply to it.
#pragma once

#include <cstdint>
#include <string>

#include "sentinel/proxy/core/fields.h"

namespace holdfast::sentinel::proxy {

// How the proxy's supervisor follows it from one process to the next. The first process determines this.
enum class Supervision : uint8_t {
  anchor,    // the supervisor watches the first process, which therefore remains as an Anchor
  systemd,   // the old process reports the new PID
  pid_file,  // the proxy runs in the background
};

struct Offer {
  static constexpr uint64_t kVersion = 1;

  uint64_t version = kVersion;
  std::string group;
  Supervision supervision = Supervision::anchor;
  std::string sentinels = {};  // the fields of the SentinelLinks, or nothing if no sentinel responds
  bool primary_serves = false;

  void describe(Fields& field) {
    field("version", version);
    field("group", group);
    field("supervision", supervision);
    field("sentinels", sentinels);
    field("primary_serves", primary_serves);
    field.require("supervision", supervision <= Supervision::pid_file);
  }
};

struct Abilities {
  std::string trunk_version;  // empty before 0.6.0

  void describe(Fields& field) { field("trunk_version", trunk_version); }
};

}  // namespace holdfast::sentinel::proxy
