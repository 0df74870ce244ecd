#include "node/io/persistence/state_adoption.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <thread>
#include <vector>

#include "common/base/text.h"
#include "common/config/state_directory.h"
#include "common/fs/name_lock.h"
#include "common/log/log.h"
#include "common/quorum/identity.h"
#include "node/formats/aof/aof_manifest.h"
#include "node/persistence/fingerprint.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kStateSuffix = ".state";

using StateTexts = std::map<std::string, std::string>;  // by the file's name without its suffix

StateTexts read_state_files(FileSystem& fs, const std::string& directory) {
  StateTexts texts;
  for (const std::string& name : fs.list(directory).value_or(std::vector<std::string>())) {
    if (!name.starts_with("node-") || !name.ends_with(kStateSuffix)) continue;
    texts[name.substr(0, name.size() - kStateSuffix.size())] =
        read_whole_file(fs, join_path(directory, name)).value_or("");
  }
  return texts;
}

bool names_any_files(std::string_view state) { return state.contains(fmt::format("\n{}: ", kDataFilesSection)); }
bool may_be_in_use(std::string_view state) { return state.contains("\nprocess running\n"); }

// Returns the line by which a seal names the file that this node is about to load, or nothing if there is no such file.
std::optional<std::string> seal_line_of(FileSystem& fs, const NodeOptions& options) {
  if (!options.appendonly) {
    return fmt::format("\nseal: rdb {}\n", fingerprint_of(fs, join_path(options.dir, options.dbfilename)));
  }
  const std::string directory = join_path(options.dir, options.appenddirname);
  const auto text = read_whole_file(fs, join_path(directory, AofNames{options.appendfilename}.manifest()));
  const auto manifest = AofManifest::parse(text.value_or(""));
  if (!manifest || !manifest->base()) return std::nullopt;
  return fmt::format("\nseal: aof {}\n", fingerprint_of(fs, join_path(directory, manifest->base()->name)));
}

bool describes_own_data(FileSystem& fs, const NodeOptions& options, std::string_view state) {
  if (!names_any_files(state)) {
    // Version 0.4.0 records only fingerprints, which a copy of a running neighbor's files would have too.
    const auto line = may_be_in_use(state) ? std::nullopt : seal_line_of(fs, options);
    return line && state.contains(*line);
  }
  const std::string own = data_files_of(options);
  return std::ranges::any_of(split(own, '\n'), [&](std::string_view line) {
    return !line.empty() && state.contains(fmt::format("\n{}: {}\n", kDataFilesSection, line));
  });
}

bool has_own_state(FileSystem& fs, const NodeOptions& options, const StateTexts& states, const std::string& name) {
  const auto found = states.find(name);
  return found != states.end() && (!names_any_files(found->second) || describes_own_data(fs, options, found->second));
}

// The state file is renamed last, so that the next start completes the work after a crash.
Result<> rename_state_files(FileSystem& fs, const NodeOptions& options, const std::string& from,
                            const std::string& to) {
  const auto rename = [&](const std::string& directory, std::string_view suffix) -> Result<> {
    const std::string source = join_path(directory, from).append(suffix),
                      target = join_path(directory, to).append(suffix);
    if (directory.empty() || !fs.exists(source) || fs.exists(target)) return {};
    if (auto renamed = fs.rename(source, target); !renamed) return renamed;
    return fs.sync_directory(directory);
  };
  if (auto renamed = rename(config::state_directory(options), ".role"); !renamed) return renamed;
  return rename(options.dir, kStateSuffix);
}

// A stopped neighbor that had this port finds its files under any name.
Result<> free_state_name(FileSystem& fs, const NodeOptions& options, const StateTexts& states,
                         const std::string& name) {
  if (!states.contains(name)) return {};
  if (may_be_in_use(states.at(name))) return fail("another node has that file, and has not shut down cleanly");
  std::string aside = name;
  while (states.contains(aside)) aside += "-former";
  return rename_state_files(fs, options, name, aside);
}

}  // namespace

std::unique_ptr<NameLock> lock_directory(const std::string& directory) {
  constexpr int kTries = 500;
  for (int tries = 0; tries < kTries; ++tries) {
    auto lock = NameLock::take(join_path(directory, "node.state"), "a node that is starting");
    if (lock) return std::move(*lock);
    if (lock.error().code != NameLock::kTaken) break;
    std::this_thread::sleep_for(Millis(10));
  }
  return nullptr;
}

bool has_renamed_aof(std::string_view data_files, const NodeOptions& options) {
  const std::string_view first_line = data_files.substr(0, data_files.find('\n') + 1);
  return first_line.starts_with("aof ") && !data_files_of(options).starts_with(first_line);
}

std::string data_files_of(const NodeOptions& options) {
  std::string text;
  if (options.appendonly) {
    text += fmt::format("aof {}\n", escape_word(join_path(options.appenddirname, options.appendfilename)));
  }
  if (!options.save.empty()) text += fmt::format("rdb {}\n", escape_word(options.dbfilename));
  return text;
}

void adopt_state_files(FileSystem& fs, const NodeOptions& options) {
  const std::string name = fmt::format("node-{}", options.announced_port());
  StateTexts states = read_state_files(fs, options.dir);
  if (states.empty() || data_files_of(options).empty() || has_own_state(fs, options, states, name)) return;

  const auto lock = lock_directory(options.dir);
  states = read_state_files(fs, options.dir);
  std::vector<std::string> matches;
  for (const auto& [other, text] : states) {
    if (other != name && describes_own_data(fs, options, text)) matches.push_back(other);
  }
  if (matches.empty()) return;
  Result<> done = matches.size() == 1 ? free_state_name(fs, options, states, name)
                                      : fail("{}.state describes the same data files", matches[1]);
  if (done) done = rename_state_files(fs, options, matches[0], name);
  if (done) return log::notice("This node's port has changed, so {}.state is now {}.state.", matches[0], name);
  log::warning(
      "Can't rename {}.state to {}.state: {}. This node starts without the state that it had at its former port.",
      matches[0], name, done.error().text);
}

}  // namespace holdfast::node
