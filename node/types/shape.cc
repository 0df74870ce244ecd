#include "node/types/shape.h"

#include <functional>

namespace holdfast::node {

namespace {

// The numbers of shapes by their fingerprints; 0: free. Clients choose the names, so a search is limited to kShapeProbes
// places, and names that find none free get no shape.
constexpr size_t kShapePlaces = 4 * (Shape::kMaxShapes + 1), kShapeProbes = 8;
constinit std::array<std::atomic<uint16_t>, kShapePlaces> shape_places{};

// Candidates by their fingerprints: 24 more bits of it above a count. Each other candidate that meets one lowers its count,
// so names that come once do not drive out those that come often.
constinit std::array<std::atomic<uint32_t>, 4096> shape_candidates{};
constinit std::array<std::atomic<uint32_t>, 4096> shape_sources{};  // of their last sightings

constinit std::atomic_flag learning_shape;  // the thread that has set it may add a shape
constinit std::atomic<size_t> shape_count{0};
constinit size_t shape_name_bytes = 0;
constinit size_t json_shape_count = 0, json_shape_name_bytes = 0;

uint64_t fingerprint_of(std::string_view names) { return std::hash<std::string_view>()(names); }

std::atomic<uint16_t>& shape_place(uint64_t fingerprint, size_t probe) {
  return shape_places[((fingerprint >> 40) + probe) % kShapePlaces];
}

// Returns true at the sighting that makes a shape. Two threads may lose a count to each other.
bool count_sighting(uint64_t fingerprint, uint32_t source) {
  if (source != 0 && shape_sources[fingerprint >> 52].exchange(source, std::memory_order_relaxed) == source)
    return false;
  std::atomic<uint32_t>& place = shape_candidates[fingerprint >> 52];
  const auto mark = static_cast<uint32_t>(fingerprint >> 28) << 8;
  const uint32_t before = place.load(std::memory_order_relaxed);
  const uint32_t count = before & 0xff;
  const uint32_t now = before - count == mark ? before + 1 : count <= 1 ? mark + 1 : before - 1;
  const bool often = now == mark + Shape::kSightings;
  place.store(often ? 0 : now, std::memory_order_relaxed);
  return often;
}

}  // namespace

size_t Shape::known() { return shape_count.load(std::memory_order_relaxed); }

const Shape* Shape::find(std::string_view names, uint64_t fingerprint) {
  for (size_t probe = 0; probe < kShapeProbes; ++probe) {
    const uint16_t number = shape_place(fingerprint, probe).load(std::memory_order_acquire);
    if (number == 0) break;
    if (const Shape& shape = numbered(number); shape.names() == names) return &shape;
  }
  return nullptr;
}

const Shape* Shape::find(std::string_view names) { return find(names, fingerprint_of(names)); }

const Shape* Shape::sight(std::string_view names, size_t fields, Creator creator, uint32_t source) {
  const uint64_t fingerprint = fingerprint_of(names);
  if (const Shape* shape = find(names, fingerprint)) return shape;
  if (!count_sighting(fingerprint, source) || learning_shape.test_and_set(std::memory_order_acquire)) return nullptr;
  const Shape* shape = learn(names, fields, fingerprint, creator);
  learning_shape.clear(std::memory_order_release);
  return shape;
}

const Shape* Shape::learn(std::string_view names, size_t fields, uint64_t fingerprint, Creator creator) {
  if (const Shape* shape = find(names, fingerprint)) return shape;
  if (known() == kMaxShapes || shape_name_bytes + names.size() > kMaxNameBytes) return nullptr;
  const bool json = creator == Creator::json;
  if (json && (json_shape_count == kMaxShapes / 2 || json_shape_name_bytes + names.size() > kMaxNameBytes / 2)) {
    return nullptr;
  }
  for (size_t probe = 0; probe < kShapeProbes; ++probe) {
    std::atomic<uint16_t>& place = shape_place(fingerprint, probe);
    if (place.load(std::memory_order_relaxed) != 0) continue;
    const auto* shape = new Shape(names, fields, static_cast<uint16_t>(known() + 1));
    ++shape_count;
    shape_name_bytes += names.size();
    if (json) {
      ++json_shape_count;
      json_shape_name_bytes += names.size();
    }
    all_[shape->number_].store(shape, std::memory_order_release);
    place.store(shape->number_, std::memory_order_release);
    return shape;
  }
  return nullptr;
}

}  // namespace holdfast::node
