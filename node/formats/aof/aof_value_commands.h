// Writes the commands that recreate a value, for the base of an append-only file when aof-use-rdb-preamble is off.
//
// Collections are written in batches of kItemsPerCommand elements, as in Redis. Output goes to the sink block by block,
// so that a value of any size needs no more memory. The first error of the sink is latched. One thread.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/resp/writer.h"
#include "node/formats/primitives/command_output.h"
#include "node/formats/primitives/sliced_write.h"
#include "node/types/value.h"

namespace holdfast::node {

void put_value_commands(CommandOutput& out, std::string_view key, const Value& value);
// The same for a list or a stream, in slices. All three arguments must outlive the result.
SlicedWrite put_sequence_commands(CommandOutput& out, std::string_view key, const Object& object);

}  // namespace holdfast::node
