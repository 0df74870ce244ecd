// Reads and changes single directives in the text of a config file, and leaves its other lines as they are. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/config/tokenizer.h"

namespace holdfast::sentinel::cli {

class ConfigText {
 public:
  using Words = config::Words;

  explicit ConfigText(std::string_view text = "");

  // Returns the directives that begin with these words, each without them. The first word ignores case.
  std::vector<Words> all(const Words& prefix) const;
  // These return the arguments of the last directive with this name, or its first argument.
  Words arguments(const std::string& name) const;
  std::string value(const std::string& name) const;
  uint16_t port(const std::string& name, uint16_t otherwise = 0) const;
  bool has(const std::string& name) const { return !all({name}).empty(); }
  bool enables(const std::string& name) const;

  // Replaces the directives that begin with `prefix` by one for each entry of `rests`, in the place of the first, or else at
  // the end. Changes nothing if they already say that.
  void replace(const Words& prefix, const std::vector<Words>& rests);
  void set(const std::string& name, const Words& arguments) { replace({name}, {arguments}); }
  void remove(const std::string& name) { replace({name}, {}); }
  void append(std::string_view lines);

  std::string text() const;

 private:
  std::vector<std::string> lines_;
};

}  // namespace holdfast::sentinel::cli
