// The interface through which a running script accesses the server. The code that runs scripts implements it; tests
// fake it.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

namespace holdfast::node::scripting {

class Commands {
 public:
  virtual ~Commands() = default;

  using Words = std::span<const std::string_view>;

  // Runs a command and returns its reply in RESP version `protocol`. Returns an error reply if the command cannot be
  // run. The reply stays valid until the next call.
  virtual std::string_view call(Words words, int protocol) = 0;
  // Returns whether the script's caller may run this command; nullopt if there is no such command.
  virtual std::optional<bool> permits(Words words) = 0;
  // Sets where the effects of later commands are propagated.
  virtual void propagate_to(bool log, bool replicas) = 0;
  // Returns the error for a script that wants to limit propagation, or null if it may.
  virtual const char* propagation_refusal() const { return nullptr; }
  // Called now and then while the script runs. Returns null to continue, or an error text that ends the script.
  virtual const char* tick() { return nullptr; }
  enum class LogLevel : uint8_t { debug, verbose, notice, warning };
  virtual void log(LogLevel level, std::string_view text) = 0;
};

}  // namespace holdfast::node::scripting
