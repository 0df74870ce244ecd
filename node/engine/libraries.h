// The node's libraries of functions: loads, keeps and finds them.
//
// A client's change of several libraries happens whole or not at all. What a dump, a log or the primary brings has been
// accepted before, so it is kept in any case: a library that cannot be loaded here has no functions, but is listed,
// saved and sent to replicas as it came, and a line in the log says why. Executor thread only.
#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/time/clock.h"
#include "node/keyspace/reclaimer.h"
#include "node/scripting/library_loader.h"
#include "node/scripting/library_set.h"

namespace holdfast {
class RandomSource;
}  // namespace holdfast

namespace holdfast::node {

class Libraries {
 public:
  // A client may not occupy the executor for longer than this by loading libraries.
  static constexpr Millis kMaxLoadTime{500};

  // `most_memory`: of the interpreter, in bytes (script-memory-limit).
  Libraries(const Clock& clock, RandomSource& random, size_t most_memory);
  ~Libraries();
  void limit_memory(size_t bytes);

  // --- For clients; errors are replies ---
  // Returns the library's name.
  Result<std::string> load(std::string_view code, bool replace);
  enum class Restore : uint8_t { append, replace, flush };
  // Adds the libraries of a payload of dump(). `how`: what becomes of those that are there.
  Result<> restore(std::string_view payload, Restore how);
  // Returns false if there is no such library.
  bool remove(std::string_view name) { return contents_ != nullptr && contents_->set.remove(name) != nullptr; }
  // Hands what is freed to the reclaimer, unless that is null.
  void clear(Reclaimer* reclaimer = nullptr);

  // --- For dumps, logs and the primary ---
  // Add libraries, and replace those of the same names.
  void add(const std::vector<std::string>& codes);
  Result<> add_payload(std::string_view payload, Restore how);
  // Replaces all libraries.
  void replace(const std::vector<std::string>& codes);

  std::vector<std::string> codes() const;
  std::string dump(bool compression) const;

  // --- What there is ---
  const scripting::LibrarySet& set() const;
  // Returns null if there is no such function.
  const scripting::Function* find(std::string_view function) const { return set().find(function); }
  scripting::ScriptFlags flags_of(std::string_view function) const;
  // Returns what runs the functions. Requires that there is one.
  scripting::Interpreter& interpreter() { return contents_->loader.interpreter(); }
  bool has_interpreter() const { return contents_ != nullptr; }
  size_t interpreter_bytes() const;

 private:
  // Libraries and the interpreter that holds their functions and variables.
  struct Contents {
    Contents(RandomSource& random, size_t most_memory) : loader(random) {
      loader.interpreter().limit_memory(most_memory);
    }
    scripting::LibraryLoader loader;
    scripting::LibrarySet set;
  };

  Contents& contents();
  Result<scripting::LibrarySet::Library> load_into(Contents& contents, std::string_view code, Instant deadline) const;
  void keep(Contents& contents, const std::vector<std::string>& codes) const;

  const Clock& clock_;
  RandomSource& random_;
  size_t most_memory_;
  std::unique_ptr<Contents> contents_;  // null until there is a library
};

}  // namespace holdfast::node
