// Parses the text of INFO back into fields: reads `field:value` lines and skips `# Section` lines.
//
// The redis_* metrics are made from it, so they always agree with INFO and cost the main loop no more than the text
// itself. Immutable after construction; safe from any thread. Ignores unknown and malformed lines.
#pragma once

#include <boost/unordered/unordered_flat_map.hpp>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::metrics {

class InfoText {
 public:
  // The text must outlive this object. If a field occurs twice, the later value counts.
  explicit InfoText(std::string_view text);

  // Returns the value of a field, or nothing if INFO lacks it.
  std::optional<std::string_view> find(std::string_view field) const;
  std::optional<double> number(std::string_view field) const;
  // Returns the value of a field, or "" if INFO lacks it.
  std::string text(std::string_view field) const;

  // Calls visit(rest of the name, value) for each field with a name that starts with `prefix`, in the order of names.
  void each_with_prefix(std::string_view prefix,
                        const std::function<void(std::string_view rest, std::string_view value)>& visit) const;

  // Returns one part of a composite value: part("keys=2,expires=1", "keys") is "2".
  static std::optional<std::string_view> part(std::string_view composite, std::string_view name);
  static std::optional<double> part_number(std::string_view composite, std::string_view name);

 private:
  boost::unordered_flat_map<std::string_view, std::string_view, std::hash<std::string_view>> fields_;
};

}  // namespace holdfast::metrics
