// Commands and categories of Redis after 7.0, of its modules and of Valkey. Access rules may name them where this server
// lacks them: such rules are kept and allow nothing, so that an ACL file of a later version loads.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

namespace holdfast::access {

inline constexpr std::array kLaterCategories =
    std::to_array<std::string_view>({"array", "cms", "cuckoo", "pathhash", "search", "tdigest", "timeseries", "topk"});

inline constexpr std::array kLaterCommands = std::to_array<std::string_view>({
    // Redis 7.2 and 7.4
    "client|maint_notifications",
    "client|no-touch",
    "client|setinfo",
    "cluster|myshardid",
    "hexpire",
    "hexpireat",
    "hexpiretime",
    "hpersist",
    "hpexpire",
    "hpexpireat",
    "hpexpiretime",
    "hpttl",
    "httl",
    "waitaof",
    // Redis 8
    "arcount",
    "ardel",
    "ardelrange",
    "arget",
    "argetrange",
    "argrep",
    "arinfo",
    "arinsert",
    "arlastitems",
    "arlen",
    "armget",
    "armset",
    "arnext",
    "arop",
    "arring",
    "arscan",
    "arseek",
    "arset",
    "backup",
    "blmovem",
    "cluster|migration",
    "cluster|slot-stats",
    "delex",
    "digest",
    "hgetdel",
    "hgetex",
    "himport",
    "hotkeys",
    "hsetex",
    "increx",
    "lmovem",
    "msetex",
    "sdiffcard",
    "sunioncard",
    "trimslots",
    "vadd",
    "vcard",
    "vdim",
    "vemb",
    "vgetattr",
    "vinfo",
    "vismember",
    "vlinks",
    "vrandmember",
    "vrange",
    "vrem",
    "vsetattr",
    "vsim",
    "xackdel",
    "xcfgset",
    "xdelex",
    "xidmprecord",
    "xnack",
    // Valkey 8 and 9
    "client|capa",
    "client|import-source",
    "cluster|cancelslotmigrations",
    "cluster|flushslot",
    "cluster|getslotmigrations",
    "cluster|migrateslots",
    "cluster|syncslots",
    "clusterscan",
    "commandlog",
    "delifeq",
    "script|show",
});

// Returns whether `target` is one of these: "@search", "vadd", "client|capa", or in lower case a module's "ft.search".
inline bool is_later(std::string_view target) {
  if (target.starts_with('@')) return std::ranges::find(kLaterCategories, target.substr(1)) != kLaterCategories.end();
  const std::string_view name = target.substr(0, target.find('|'));
  const size_t dot = name.find('.');
  if (dot != std::string_view::npos) return dot > 0 && dot + 1 < name.size();  // modules name their commands so
  return std::ranges::find(kLaterCommands, target) != kLaterCommands.end() ||
         std::ranges::find(kLaterCommands, name) != kLaterCommands.end();
}

}  // namespace holdfast::access
