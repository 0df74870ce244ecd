// Passes over what other servers write into an RDB file and this one does not have: data of modules, and values of some
// types. All functions return false with the decoder's error latched. See docs/formats/rdb.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/formats/primitives/rdb_decoder.h"

namespace holdfast::node {

// Skips a record of a module's data that belongs to no key, and tells the module.
bool skip_rdb_module_aux(RdbDecoder& in, std::string& module);
// Skips the record of what modules know about the next key.
bool skip_rdb_key_metadata(RdbDecoder& in);
// Reads Valkey's record of an unfinished slot import, as the command that begins such an import.
bool read_rdb_slot_import(RdbDecoder& in, std::vector<std::string>& command);

bool skip_rdb_array(RdbDecoder& in);
bool skip_rdb_set_listpack_ex(RdbDecoder& in);
bool skip_rdb_set_metadata(RdbDecoder& in);

}  // namespace holdfast::node
