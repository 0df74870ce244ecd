// Constants of the append-only file. See docs/formats/aof.md.
//
// Lines that start with '#' are annotations, which Redis skips. `#TS:<unix seconds>` is Redis's own. Ours are `#REPL:`,
// the replication id and offset of the data set at this place in the log, and `#AT:`, the offset alone. Behind `#AT:` the
// offset grows with the bytes of the commands, up to an `#AT:` without one.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/resp/gathered_text.h"
#include "node/formats/rdb/rdb_writer.h"

namespace holdfast::node::aof {

inline constexpr std::string_view kTimestamp = "TS:";
inline constexpr std::string_view kReplication = "REPL:";
inline constexpr std::string_view kReceipts = "RECEIPTS";
inline constexpr std::string_view kStreamDialect = "REPL-DIALECT:";
inline constexpr std::string_view kOwnCommands = "HOLDFAST";
inline constexpr std::string_view kOffset = "AT:";
inline constexpr std::string_view kTemporaryBasePrefix = "temp-rewriteaof-bg-";

// Zeros that begin inside an annotation and cover its line end would make the following commands look like a part of it.
inline bool is_damaged_annotation(std::string_view text) { return text.contains('\0'); }

// Returns "#REPL:<40 hexadecimal digits> <offset> <selected database>\r\n", and the lines that qualify it.
std::string format_replication(const ReplicationPosition& position);
// Parses the text between '#' and the line end. Returns nothing for another annotation or a damaged one.
std::optional<ReplicationPosition> parse_replication(std::string_view annotation);

struct StreamPlace {
  int64_t offset = 0;
  int db = 0;  // that the stream has selected
  bool operator==(const StreamPlace&) const = default;
};
inline constexpr std::string_view kUnknownPlace = "#AT:\r\n";
// Returns "#AT:+<bytes>\r\n", which also makes the place unknown, but promises that it follows after so many bytes.
std::string format_turn(uint64_t bytes);
std::optional<uint64_t> parse_turn(std::string_view annotation);
// Returns "#AT:<offset> <selected database> <file offset>\r\n". `at`: where in the file the line begins, which tells
// whether somebody has edited what stands before it.
std::string format_place(const StreamPlace& place, uint64_t at);
// Returns whether this is an annotation of a place; `text` is what stands between '#' and the line end. `place` is empty
// if it is unknown, damaged, or was written for another file offset than `at`.
bool parse_place(std::string_view text, uint64_t at, std::optional<StreamPlace>& place);

// Returns what a line end of the log has become in a file whose line ends were changed, as git and text transfers do:
// "LF" or "CR CR LF". `rest`: the bytes from the end of a line's text on. Returns "" for a sound line end, and for
// anything else.
std::string_view changed_line_end(std::string_view rest);

void append_command(std::string& out, std::span<const std::string_view> argv);
void append_command(resp::GatheredText& out, std::span<const std::string_view> argv);
void append_select(std::string& out, int db);

}  // namespace holdfast::node::aof
