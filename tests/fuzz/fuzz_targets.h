// What the fuzzers do with one input: for libFuzzer's entry points and for the replay in the normal builds.
// A finding that no sanitizer and no assertion makes is thrown. Not thread-safe.
#pragma once

#include <span>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::fuzz {

class Finding final : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

// The commands of two clients, and a replica and a log that follow them (command_fuzz.cc).
void fuzz_commands(std::string_view input);
// The body of a RESTORE payload (restore_fuzz.cc).
void fuzz_restore(std::string_view input);
// A JSON document in CBOR, which is restored from a payload (restore_fuzz.cc).
void fuzz_cbor(std::string_view input);
// Chunks for BF.LOADCHUNK. Each follows its cursor (8 bytes, little-endian) and its length (1 byte) (restore_fuzz.cc).
void fuzz_chunks(std::string_view input);
// JSON text, which is parsed, printed and parsed again (json_fuzz.cc).
void fuzz_json(std::string_view input);
// A line with a JSON document, and a path. A missing or invalid document is replaced by a fixed one (json_fuzz.cc).
void fuzz_paths(std::string_view input);
// A script and its arguments (script_fuzz.cc).
void fuzz_scripts(std::string_view input);
// What arrives on a link of the cluster bus (bus_fuzz.cc).
void fuzz_bus(std::string_view input);
// What arrives at either end of a proxy link, and receipts (link_fuzz.cc).
void fuzz_link(std::string_view input);
// What a site receives from a peer, and state records (sites_fuzz.cc).
void fuzz_sites(std::string_view input);

// The names of all commands, for the mutator.
std::span<const std::string_view> command_names();

}  // namespace holdfast::fuzz
