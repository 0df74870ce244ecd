// Reads the arguments of the geo commands and writes their replies. Readers return nothing after replying an error.
// Executor thread only.
#pragma once

#include <optional>
#include <string_view>

#include "node/engine/call.h"
#include "node/types/geohash.h"

namespace holdfast::node {

std::optional<double> read_geo_number(Call& call, std::string_view text, std::string_view error);
std::optional<geo::Point> read_point(Call& call, std::string_view longitude, std::string_view latitude);
// Reads a unit and returns its length in metres.
std::optional<double> read_unit(Call& call, std::string_view text);

void reply_distance(resp::Writer& reply, double distance);
void reply_point(Call& call, geo::Point point);

}  // namespace holdfast::node
