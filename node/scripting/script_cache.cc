#include "node/scripting/script_cache.h"

#include <cstring>

#include "node/scripting/script_header.h"

namespace holdfast::node::scripting {
namespace {

// Estimated memory of a script besides its text: the list node and an entry in each of the two hash tables.
constexpr size_t kScriptOverhead = sizeof(Script) + 2 * sizeof(void*) + 2 * 8 * sizeof(void*);
constexpr size_t kNewScriptsPerAging = ScriptCache::kMaxEvaluated / 5;

}  // namespace

size_t ScriptCache::HashDigest::operator()(const Digest& digest) const {
  size_t hash;
  std::memcpy(&hash, digest.data(), sizeof hash);
  return hash;
}

Result<const Script*> ScriptCache::evaluate(std::string_view text) {
  const auto found = find_or_add(text, false);
  if (!found) return std::unexpected(found.error());
  use(*found);
  return &**found;
}

Result<const Script*> ScriptCache::load(std::string_view text) {
  const auto found = find_or_add(text, true);
  if (!found) return std::unexpected(found.error());
  Script& script = **found;
  if (!script.loaded) {
    script.loaded = true;
    loaded_.splice(loaded_.end(), evaluated_, *found);
  }
  return &script;
}

const Script* ScriptCache::find(const Digest& digest) {
  const auto found = by_digest_.find(digest);
  if (found == by_digest_.end()) return nullptr;
  use(found->second);
  return &*found->second;
}

void ScriptCache::use(Scripts::iterator script) {
  if (!script->loaded) evaluated_.splice(evaluated_.begin(), evaluated_, script);
}

Result<ScriptCache::Scripts::iterator> ScriptCache::find_or_add(std::string_view text, bool loaded) {
  const auto found = by_text_.find(text);
  if (found != by_text_.end()) return found->second;
  return add(text, loaded);
}

Result<ScriptCache::Scripts::iterator> ScriptCache::add(std::string_view text, bool loaded) {
  const auto header = parse_header(text);
  if (!header) return std::unexpected(header.error());
  const auto compiled = interpreter_.compile(text.substr(header->length));
  if (!compiled) return fail("ERR Error compiling script (new function): {}", compiled.error().text);

  if (!loaded && evaluated_.size() >= kMaxEvaluated) {
    forget(std::prev(evaluated_.end()));
    ++evictions_;
  }
  if (!loaded && ++added_by_eval_ % kNewScriptsPerAging == 0) age_shared_scripts();
  Scripts& list = loaded ? loaded_ : evaluated_;
  const auto script = list.emplace(list.begin());
  script->compiled = *compiled;
  script->flags = header->flags;
  script->text = text;
  script->digest = sha1(text);
  script->loaded = loaded;
  by_text_.emplace(script->text, script);
  by_digest_.emplace(script->digest, script);
  script_bytes_ += script->text.capacity() + kScriptOverhead;
  return script;
}

// Replicas do not see a script's uses, so new scripts would evict even the busiest one there. After this call, its next
// use sends it to them again.
void ScriptCache::age_shared_scripts() {
  for (Script& script : evaluated_) {
    if (script.shared != Script::Shared::no) script.shared = Script::Shared::long_ago;
  }
}

void ScriptCache::forget(Scripts::iterator script) {
  interpreter_.forget(script->compiled);
  script_bytes_ -= script->text.capacity() + kScriptOverhead;
  by_text_.erase(script->text);
  by_digest_.erase(script->digest);
  (script->loaded ? loaded_ : evaluated_).erase(script);
}

ScriptFlags ScriptCache::flags_of(std::string_view text_or_digest) const {
  if (const auto digest = parse_digest(text_or_digest)) {
    const auto found = by_digest_.find(*digest);
    return found == by_digest_.end() ? ScriptFlags{} : found->second->flags;
  }
  const auto header = parse_header(text_or_digest);
  return header ? header->flags : ScriptFlags{};
}

}  // namespace holdfast::node::scripting
