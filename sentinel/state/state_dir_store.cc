#include "sentinel/state/state_dir_store.h"

#include <fmt/format.h>

#include <cerrno>

#include "common/config/text_file.h"
#include "sentinel/state/learned_state.h"

namespace holdfast::sentinel {

Result<PersistentState> StateDirStore::open(PersistentState configured) {
  settings_ = settings_part(configured);
  const auto text = config::read_text_file(files(), path());
  if (!text && text.error().code != ENOENT) return fail("can't read the state file: {}", text.error().text);
  if (!text) return configured;
  auto learned = parse_learned(*text);
  if (!learned) {
    warn_(fmt::format("The state file {} is damaged ({}) and is ignored. This sentinel starts from its configuration.",
                      path(), learned.error().text));
    return configured;
  }
  found_ = true;
  learned = recover(std::move(*learned));
  if (!learned) return learned;
  std::vector<std::string> warnings;
  auto state = with_learned(std::move(configured), *learned, warnings);
  for (const std::string& warning : warnings) warn_(warning);
  return state;
}

Result<> StateDirStore::save(const PersistentState& state) {
  if (PersistentState settings = settings_part(state); settings != settings_) {
    settings_ = std::move(settings);
    warn_(
        "With state-dir, this change of settings lasts until the sentinel restarts. To keep it, edit the configuration.");
  }
  return JournaledStore::save(learned_part(state));
}

Result<std::string> StateDirStore::text_with(const PersistentState& state) {
  std::string text = text_of_learned(state);
  // A file that does not read back would lose votes at the next start.
  if (const auto again = parse_learned(text); !again)
    return fail("the state file would not parse: {}", again.error().text);
  return text;
}

}  // namespace holdfast::sentinel
