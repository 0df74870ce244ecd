// Rewrites a conf file: keeps comments, order and lines of others; updates owned lines in place, drops those no longer
// wanted and appends new ones.
//
// After CONFIG REWRITE, a restart with the same command line and the same included files restores the values in force,
// except for those that an operator has edited in the meantime.
// See docs/internals/configuration.md. rewrite_text is pure. The other functions belong to the thread that owns the
// registry.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/config/directives.h"
#include "common/config/edits.h"
#include "common/config/registry.h"
#include "common/config/sources.h"
#include "common/fs/file_system.h"

namespace holdfast::config {

// A line that is wanted in the file. Several lines may have one key ("save"): they are matched in order.
struct OwnedLine {
  std::string key;     // which line of the file this one replaces, e.g. "sentinel monitor mymaster"
  std::string text;    // without a line end
  bool append = true;  // false: only written where the file has a line of this key
};

// Returns the line by which the file overrules a directive elsewhere (overruled.h).
OwnedLine overruling_line(const Directive& line);

// Returns the key of a line that the caller owns, from its words; nullopt for a line that must stay as it is. The first
// word is in lower case.
using KeyOf = std::function<std::optional<std::string>(const Words& words)>;

// Returns `original` with the wanted lines. A line that already has the same words keeps its spelling. A line with
// unbalanced quotes stays. Marks of overruled lines stay only if they are wanted.
std::string rewrite_text(std::string_view original, const KeyOf& key_of, std::span<const OwnedLine> wanted);

// Which options a rewrite writes: those that the file has or that differ from their defaults, or every one.
enum class RewriteScope : uint8_t { changed, all };

// Returns the `user` lines for the file, with keys of user_key(), given those that stand elsewhere. If null, the file's
// lines stay.
using UserLines = std::function<std::vector<OwnedLine>(std::span<const Directive> elsewhere)>;

// Returns whether the lines of a subject (edits.h) must stay as they are, whatever its present value.
using IsExempt = std::function<bool(const std::string& subject)>;

// Returns the new text of a config file for the registry's present values; `sources` are those of the next start. The
// lines of the `edited` and `exempt` subjects stay as they are. Fails if the others would not read back as the present values.
Result<std::string> rewrite_config(const Sources& sources, const Registry& registry, FileSystem& fs,
                                   RewriteScope scope = RewriteScope::changed, const UserLines& users = {},
                                   const Subjects& edited = {}, const IsExempt& exempt = {});

// Replaces the file durably (temporary file, sync, rename, sync of the folder). The error is the reply of CONFIG
// REWRITE: "ERR Rewriting config file: Permission denied".
Result<> write_config_file(FileSystem& fs, const std::string& path, std::string_view text);

// CONFIG REWRITE: reads the file (a missing one counts as empty), rewrites and replaces it. `path` "" is the error
// Redis gives a server that runs without a file. `others`: what the process has loaded at startup. The edits
// that `tracker` finds are kept, except for those of `replicaof`.
Result<> rewrite_config_file(FileSystem& fs, const std::string& path, const Registry& registry, Sources others = {},
                             RewriteScope scope = RewriteScope::changed, const UserLines& users = {},
                             EditTracker* tracker = nullptr, const IsExempt& exempt = {});

}  // namespace holdfast::config
