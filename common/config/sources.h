// What a server reads its configuration from, and will read again at its next start.
#pragma once

#include <string>
#include <vector>

namespace holdfast::config {

// An environment variable that sets an option.
struct Variable {
  std::string name;
  std::string lines;  // what it says, as lines of a config file
};

// The line number of a directive that comes from the environment. Its file is the variable's name.
inline constexpr int kVariableLine = -1;

struct Sources {
  std::string file;                        // the config file's text
  std::string given;                       // standard input, then the command line's options, as config file lines
  std::string folder;                      // where relative paths begin; "": at the working directory
  std::vector<Variable> variables = {};    // read after the file and before `given`
  std::vector<std::string> warnings = {};  // about the sources themselves, each a complete message
};

// Where a directive comes from. Included lines are read in place of the `include`, given ones after the file.
// The environment counts as given.
enum class Origin : unsigned char { own, included, given };

}  // namespace holdfast::config
