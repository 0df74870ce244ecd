// Caches compiled scripts.
//
// Finds scripts by their text or its SHA1. Keeps only the 500 most recently used scripts from EVAL, because many
// programs put values into the text. Keeps all scripts from SCRIPT LOAD, because clients rely on it.
// Executor thread only.
#pragma once

#include <cstdint>
#include <list>
#include <string>
#include <string_view>
#include <unordered_map>

#include "common/base/random.h"
#include "common/base/result.h"
#include "node/scripting/interpreter.h"
#include "node/scripting/library/digest.h"
#include "node/scripting/program.h"

namespace holdfast::node::scripting {

struct Script final : Program {
  std::string title() const override { return to_hex(digest); }

  std::string text;
  Digest digest{};
  bool loaded = false;  // by SCRIPT LOAD
  // Whether the replicas have been sent it for the sake of proxy links. If that was long ago, they may evict it.
  enum class Shared : uint8_t { no, long_ago, as_evaluated, as_loaded };
  mutable Shared shared = Shared::no;
};

class ScriptCache {
 public:
  static constexpr size_t kMaxEvaluated = 500;

  // The caller owns the count of evicted scripts, because SCRIPT FLUSH replaces the cache.
  ScriptCache(RandomSource& random, uint64_t& evictions)
      : interpreter_(random, Interpreter::Runs::scripts), evictions_(evictions) {}
  ScriptCache(const ScriptCache&) = delete;
  ScriptCache& operator=(const ScriptCache&) = delete;

  // Return the script with this text, after compiling it if it is new. It is valid until the next call of evaluate()
  // or load(). Errors are replies for the client: "ERR ...".
  Result<const Script*> evaluate(std::string_view text);
  Result<const Script*> load(std::string_view text);
  // Returns null if there is no such script. Counts as a use.
  const Script* find(const Digest& digest);
  bool knows(const Digest& digest) const { return by_digest_.contains(digest); }
  // Returns the flags that a script declares, given its text or digest. The script need not be cached.
  ScriptFlags flags_of(std::string_view text_or_digest) const;

  // Visits the least recently used scripts first.
  template <class Visit>
  void for_each(Visit&& visit) const {
    for (const Script& script : loaded_) visit(script);
    for (auto script = evaluated_.rbegin(); script != evaluated_.rend(); ++script) visit(*script);
  }

  Interpreter& interpreter() { return interpreter_; }  // runs the scripts
  const Interpreter& interpreter() const { return interpreter_; }

  size_t size() const { return by_digest_.size(); }
  size_t script_bytes() const { return script_bytes_; }  // of cached texts and their table entries

 private:
  using Scripts = std::list<Script>;
  struct HashDigest {
    size_t operator()(const Digest& digest) const;
  };

  Result<Scripts::iterator> add(std::string_view text, bool loaded);
  Result<Scripts::iterator> find_or_add(std::string_view text, bool loaded);
  void use(Scripts::iterator script);
  void forget(Scripts::iterator script);
  void age_shared_scripts();

  Interpreter interpreter_;
  uint64_t& evictions_;
  Scripts evaluated_;  // most recently used first
  Scripts loaded_;
  std::unordered_map<std::string_view, Scripts::iterator> by_text_;  // views into the scripts
  std::unordered_map<Digest, Scripts::iterator, HashDigest> by_digest_;
  size_t script_bytes_ = 0;
  uint64_t added_by_eval_ = 0;
};

}  // namespace holdfast::node::scripting
