// Writes the commands that recreate a stream with its groups and producers.
#pragma once

#include <string_view>

#include "node/formats/values/value_codec.h"

namespace holdfast::node {

SlicedWrite write_stream_commands(CommandOutput& out, std::string_view key, const Value& value);

}  // namespace holdfast::node
