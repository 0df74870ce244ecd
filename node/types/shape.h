// A shape: the names of a hash's fields or of a JSON object's members, in their order and without repeats. Most values of
// an application have one of a few shapes, so the names are stored once for all of them.
//
// Names become a shape once they have been met kSightings times. Shapes belong to the process and stay until it ends, so a
// hash that names one can be copied and freed as any bytes. Their number and their memory are limited; beyond that, hashes
// keep their names. Safe from any thread.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::node {

class Shape {
 public:
  static constexpr size_t kMaxFields = 64, kLongestName = 63;
  static constexpr size_t kMaxShapes = 8191, kMaxNameBytes = size_t{1} << 20;  // of the process
  static constexpr uint32_t kSightings = 32;
  // JSON objects may create only half of the shapes, so that irregular documents leave some for hashes.
  enum class Creator : uint8_t { hash, json };

  // Returns the shape with these names, each behind a byte with its length, or null.
  static const Shape* find(std::string_view names);
  // Does the same, and counts a sighting of names that are no shape yet. Consecutive sightings from one `source` other
  // than 0 count once, or saving a single value again and again would use up a shape.
  static const Shape* sight(std::string_view names, size_t fields, Creator creator = Creator::hash,
                            uint32_t source = 0);
  static const Shape& numbered(uint16_t number) { return *all_[number].load(std::memory_order_acquire); }
  static size_t known();

  uint16_t number() const { return number_; }
  size_t fields() const { return fields_; }
  std::string_view names() const { return names_; }  // each behind a byte with its length

 private:
  Shape(std::string_view names, size_t fields, uint16_t number)
      : names_(names), fields_(static_cast<uint16_t>(fields)), number_(number) {}
  static const Shape* find(std::string_view names, uint64_t fingerprint);
  static const Shape* learn(std::string_view names, size_t fields, uint64_t fingerprint, Creator creator);

  static inline constinit std::array<std::atomic<const Shape*>, kMaxShapes + 1> all_{};  // the first stays null

  const std::string names_;
  const uint16_t fields_, number_;
};

}  // namespace holdfast::node
