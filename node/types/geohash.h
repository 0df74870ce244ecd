// Points on the earth as sorted set scores: geohashes of 52 bits, boxes of them, distances and shapes.
//
// A geohash of `step` levels interleaves `step` bits each of where the point lies between the lowest and the highest
// latitude (even bits, from bit 0 on) and longitude (odd bits). Points near each other mostly have near numbers; a box of
// any level is one range of scores. Latitudes go to 85.05112878 degrees, as in the web's map projection. Distances are
// metres on a sphere with a radius of 6372797.560856 m. Pure; safe from any thread.
// Source: Redis's documentation of GEOADD, GEOHASH and GEOSEARCH.
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <span>
#include <utility>
#include <vector>

namespace holdfast::node::geo {

struct Point {
  double longitude = 0;
  double latitude = 0;
};

inline constexpr double kMaxLongitude = 180, kMaxLatitude = 85.05112878;
inline constexpr unsigned kMaxSteps = 26;

// Returns whether a point can be stored.
bool is_valid(Point point);

// Returns the 52-bit geohash of a valid point. A double represents it exactly.
uint64_t encode(Point point);
// Returns the centre of a score's box. Accepts any score.
Point decode(double score);

// Returns the standard geohash text, which other systems use: 11 characters, for latitudes up to 90 degrees.
using Text = std::array<char, 11>;
Text text_of(double score);

double distance(Point a, Point b);
// Returns the point in the middle of some: where the sum of their directions from the earth's centre leads.
Point middle_of(std::span<const Point> points);

// The area of a search: a circle or a box around a point, in metres; or a polygon, whose sides are straight lines of
// longitude and latitude.
struct Shape {
  enum class Kind : uint8_t { circle, box, polygon } kind = Kind::circle;
  Point centre;
  double radius = 0;
  double width = 0, height = 0;
  std::vector<Point> vertices;  // at least three

  // Returns the distance from the centre to a point, or nothing if the point is outside the shape.
  std::optional<double> distance_within(Point point) const;
};

// Ranges of scores, [first, second), that together cover every point of the shape, and some others. They are in Redis's
// order: the centre's box, then N, S, E, W, NE, NW, SE, SW.
struct Cover {
  std::array<std::pair<uint64_t, uint64_t>, 9> ranges;
  unsigned count = 0;
};
Cover cover(const Shape& shape);

}  // namespace holdfast::node::geo
