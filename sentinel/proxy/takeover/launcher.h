// Starts the program that is now at the path from which this process was started, with the same arguments, directory and
// environment.
#pragma once

#include <sys/types.h>

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"

namespace holdfast::sentinel::proxy {

class Launcher {
 public:
  // The new process gets this as its last argument.
  static constexpr std::string_view kFlag = "--take-over";
  static constexpr int kChannel = 3;  // the descriptor of its Channel

  Launcher(std::span<const std::string> arguments, std::string directory);

  const std::string& path() const { return path_; }
  // The new process is not a child of this one, because systemd notices only the exit of its own children.
  Result<pid_t> launch(int channel) const;

 private:
  std::vector<std::string> arguments_;
  std::string directory_, path_;
};

}  // namespace holdfast::sentinel::proxy
