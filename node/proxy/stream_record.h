// What nodes tell their replicas and their AOF about proxy links and sites. A record is the only argument of a PING, which Redis
// and Valkey execute without effect. Pure.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace holdfast::node {

struct StreamRecord {
  enum class Kind : char {
    in_use = 'U',   // the primary has links, so its replicas should keep messages; it may count their subscribers
    receipt = 'W',  // of writes
    message_receipt = 'M',   // of messages only, which the AOF does not get
    deliveries = 'A',        // receipts that the proxy no longer needs, which the AOF does not get
    abridged_frames = 'R',   // of the receipt that follows
    evaluated_script = 'E',  // the text of a script that a link has run
    loaded_script = 'L',     // the same for one from SCRIPT LOAD
    scripts_flushed = 'F',
    handover = 'K',          // see DeferredReceipts
    quiet = 'Q',             // see QuietPeriod
    notification = 'N',      // a keyspace notification, which the AOF does not get
    event_classes = 'C',     // Only primaries of 0.6.0 send it. It repeats a setting, so replicas skip it.
    setting_changes = 'G',   // see node/settings/setting_table.h
    settings_table = 'H',    // the whole table, after a sync and in an AOF base that consists of commands
    watches = 'V',           // see WatchMirror; the AOF does not get it
    snapshot = 'S',          // the receipt table and the scripts, in a snapshot
    site_state = 'T',        // see node/sites/state_record.h
    site_readiness = 'B',    // see node/sites/readiness.h; the AOF does not get it
    undelivered_keys = 'D',  // see node/sites/undelivered_keys.h; the AOF does not get it
    list_positions = 'P',    // see node/sites/lists/list_positions.h
    site_entries = 'X',      // of the site tables, in an AOF base that consists of commands
    site_snapshot = 'Y',     // the site state at the end of such a base
  };
  static constexpr std::string_view kTag{"\0HF", 3};

  // Returns the beginning of a record, to which the caller appends the body.
  static std::string begin(Kind kind) { return std::string(kTag) + static_cast<char>(kind); }
  static std::optional<StreamRecord> parse(std::string_view text) {
    if (!text.starts_with(kTag) || text.size() == kTag.size()) return std::nullopt;
    return StreamRecord{static_cast<Kind>(text[kTag.size()]), text.substr(kTag.size() + 1)};
  }

  Kind kind;
  std::string_view body;
};

}  // namespace holdfast::node
