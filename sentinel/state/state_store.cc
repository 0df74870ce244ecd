#include "sentinel/state/state_store.h"

#include <algorithm>
#include <cerrno>
#include <set>

#include "common/base/text.h"
#include "common/config/directives.h"
#include "common/config/rewriter.h"
#include "common/config/text_file.h"
#include "common/config/tokenizer.h"
#include "sentinel/state/edited_lines.h"
#include "sentinel/state/overruled_lines.h"

namespace holdfast::sentinel {

namespace {

constexpr uint64_t kReserve = 64 * 1024;  // some hundred votes

// Readers skip this record, because no sentinel has its ID.
std::string journal_signature() {
  return text_of_record(
      {.run_id = RunId::parse(std::string(40, 'f')).value_or(RunId()), .current_epoch = {}, .entries = {}});
}

// The words after "sentinel" of each such line of a file, and the lines' numbers.
struct FileLines {
  std::vector<LineWords> words;
  std::vector<int> numbers;
};

FileLines sentinel_lines_of(std::string_view text) {
  FileLines lines;
  int number = 0;
  for (const std::string_view raw : config::split_lines(text)) {
    ++number;
    auto words = config::split_line(raw);
    if (!words || words->size() < 2 || !iequals((*words)[0], "sentinel")) continue;
    words->erase(words->begin());
    lines.words.push_back(std::move(*words));
    lines.numbers.push_back(number);
  }
  return lines;
}

// Sorted: a file may have its lines in another order.
std::vector<LineWords> words_of(const std::vector<StateLine>& lines) {
  std::vector<LineWords> words;
  words.reserve(lines.size());
  for (const StateLine& line : lines) words.push_back(line.words);
  std::sort(words.begin(), words.end());
  return words;
}

// Whether a start that reads `original` with the wanted lines, and the lines elsewhere, would end with another state.
bool overruled_by(std::span<const config::Directive> elsewhere, std::string_view original,
                  std::span<const config::OwnedLine> wanted, const std::vector<LineWords>& state_words) {
  if (elsewhere.empty()) return false;
  const auto key_of = [](const config::Words& words) -> std::optional<std::string> {
    if (words.size() < 2 || words[0] != "sentinel") return std::nullopt;
    return key_of_line(LineWords(words.begin() + 1, words.end()));
  };
  const std::string text = config::rewrite_text(original, key_of, wanted);
  std::vector<SourcedLine> all;
  for (LineWords& words : sentinel_lines_of(text).words) all.push_back({std::move(words), true});
  for (const config::Directive& line : elsewhere) all.push_back({line.words, false});
  const std::vector<bool> overruled = overruled_lines(all);
  std::vector<LineWords> read;
  for (size_t i = 0; i < all.size(); ++i) {
    if (!overruled[i]) read.push_back(std::move(all[i].words));
  }
  const auto state = read_sentinel_lines(read);
  return !state || words_of(write_sentinel_lines(*state)) != state_words;
}

}  // namespace

JournaledStore::JournaledStore(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

void JournaledStore::sign_journal() { signature_ = journal_signature(); }

Result<PersistentState> JournaledStore::recover(PersistentState in_file) {
  normalize(in_file);
  file_ = last_ = std::move(in_file);
  known_ = true;
  const std::string path = journal_path(path_);
  if (fs_.exists(path)) {
    const auto text = read_whole_file(fs_, path);
    if (!text) return fail("can't read the votes journal '{}': {}", path, text.error().text);
    found_signature_ = text->starts_with(journal_signature());
    journal_holds_ = !text->empty() && *text != signature_;
    const std::vector<JournalRecord> records = read_journal(*text);
    last_ = with_records(file_, records);
    // For a file that takes nothing yet. Behind a damaged record nothing would be read.
    const auto lines = static_cast<size_t>(std::count(text->begin(), text->end(), '\n'));
    if (lines == records.size() && (text->empty() || text->back() == '\n')) take_over_journal(path);
  }
  return last_;
}

void JournaledStore::take_over_journal(const std::string& path) {
  auto file = fs_.open(path, FileSystem::Mode::append);
  if (!file) return;
  journal_ = std::move(*file);
  inherited_ = true;
}

Result<> JournaledStore::save(const PersistentState& state) {
  PersistentState wanted = state;
  normalize(wanted);
  if (known_ && journal_ != nullptr && wanted != last_) {
    if (const auto record = record_between(file_, last_, wanted); record && append(*record)) {
      last_ = std::move(wanted);
      unsaved_.reset();  // file and journal hold all of the state
      return {};
    }
  }
  if (auto done = rewrite(state); !done) {
    if (save_decisions(wanted)) {
      unsaved_ = Unsaved{std::move(wanted), done.error()};
      return {};
    }
    const bool full = done.error().code == ENOSPC || done.error().code == EDQUOT;
    if (!full || !overwrite(state)) return done;
  }
  file_ = last_ = std::move(wanted);
  known_ = true;
  unsaved_.reset();
  start_journal();
  return {};
}

// False: what this state has decided is neither on disk nor could be brought there.
bool JournaledStore::save_decisions(const PersistentState& state) {
  if (!known_) return false;
  auto decided = with_decisions(last_, state);
  if (!decided) return false;
  if (*decided == last_) return true;
  const auto record = record_between(file_, last_, *decided);
  if (journal_ == nullptr || !record || !append(*record)) return false;
  last_ = std::move(*decided);
  return true;
}

Result<> JournaledStore::settle() {
  if (!settled()) {
    const PersistentState wanted = unsaved_ ? unsaved_->state : last_;
    if (auto done = rewrite(wanted); !done) return done;
    file_ = last_ = wanted;
    unsaved_.reset();
  }
  start_journal();
  return {};
}

void JournaledStore::close() {
  if (journal_holds_ || !signature_.empty()) return;
  journal_.reset();
  if (fs_.exists(journal_path(path_))) (void)fs_.remove(journal_path(path_));
}

// After an error it is unknown what the journal holds: the rewrite that follows overtakes it, and starts a new one.
Result<> JournaledStore::append(const JournalRecord& record) {
  journal_holds_ = true;
  Result<> done = fail("the journal is gone");  // its folder, perhaps: the open file would take the record all the same
  if (fs_.exists(journal_path(path_))) done = journal_->append(text_of_record(record));
  if (done) done = journal_->sync();
  if (!done) journal_.reset();
  return done;
}

// The file is up to date: what the journal holds is void. A new one for that of an earlier run: what a failed sync has
// left is not to be trusted, even emptied. Without a journal each save rewrites the file.
void JournaledStore::start_journal() {
  if (!known_ || (journal_ != nullptr && !journal_holds_ && !in_place_ && !inherited_)) return;
  if (journal_ != nullptr && !in_place_ && !inherited_ && journal_->truncate(signature_.size())) {
    journal_->reserve(kReserve);
    journal_holds_ = false;
    return;
  }
  journal_.reset();
  const std::string path = journal_path(path_);
  journal_holds_ = inherited_ = false;
  // A file that is written in place has no use for a journal, except for its signature.
  if (in_place_ && !signature_.empty() && read_whole_file(fs_, path).value_or("") == signature_) return;
  const bool removed = !fs_.exists(path) || fs_.remove(path);
  if ((in_place_ && signature_.empty()) || !removed) return;
  auto file = fs_.open(path, FileSystem::Mode::create);
  if (!file || (!signature_.empty() && !(*file)->append(signature_))) return;
  (*file)->reserve(kReserve);
  if ((*file)->sync() && fs_.sync_directory(directory_of(path)) && !in_place_) journal_ = std::move(*file);
}

Result<> JournaledStore::rewrite(const PersistentState& state) {
  // A mount point stays one: a new file would be written and synced for nothing, while somebody waits for a vote.
  if (in_place_ && in_place_->code == EBUSY) return overwrite(state);
  const auto text = text_with(state);
  if (!text) return std::unexpected(text.error());
  auto replaced = replace_file(fs_, path_, *text);
  if (!replaced) return std::unexpected(replaced.error());
  in_place_ = std::move(replaced->in_place);
  wrote(*text);
  return {};
}

Result<> JournaledStore::overwrite(const PersistentState& state) {
  const auto text = text_with(state);
  if (!text) return std::unexpected(text.error());
  auto done = overwrite_file(fs_, path_, *text);
  if (done) wrote(*text);
  return done;
}

void ConfigFileStore::keep_edits(config::Sources sources, const config::Registry& registry, std::string joined) {
  edits_.emplace(std::move(sources), registry, files(), parts_of_sentinel_line);
  joined_ = std::move(joined);
}

void ConfigFileStore::user_changed(std::string_view name) {
  if (edits_) edits_->supersede(path(), {config::user_key(name)});
}

void ConfigFileStore::wrote(const std::string& text) {
  restores_groups_ = false;
  if (edits_) edits_->wrote(text, kept_);
}

Result<PersistentState> ConfigFileStore::load() {
  const auto text = config::read_text_file(files(), path());
  if (!text) return std::unexpected(text.error());
  const FileLines lines = sentinel_lines_of(*text);
  auto state = read_sentinel_lines(lines.words);
  if (!state) return fail("line {}: {}", lines.numbers[state.error().front().line], state.error().front().text);
  return recover(std::move(*state));
}

Result<std::string> ConfigFileStore::text_with(const PersistentState& state) {
  auto original = read_whole_file(files(), path());
  if (!original) return std::unexpected(original.error());
  original = config::plain_text(*std::move(original));
  const std::vector<StateLine> lines = write_sentinel_lines(state);
  std::vector<config::OwnedLine> wanted;
  wanted.reserve(lines.size());
  for (const StateLine& line : lines) {
    config::Words words{"sentinel"};
    words.insert(words.end(), line.words.begin(), line.words.end());
    wanted.push_back({key_of_line(line.words), config::write_line(words), line.append});
  }
  if (user_lines_) {
    for (config::OwnedLine& line : user_lines_()) wanted.push_back(std::move(line));
  }
  const bool overrules = overruled_by(elsewhere_, *original, wanted, words_of(lines));
  if (overrules) {
    for (const config::Directive& line : elsewhere_) wanted.push_back(config::overruling_line(line));
  }
  const auto key_of = [this](const config::Words& words) -> std::optional<std::string> {
    if (user_lines_ && words.size() >= 2 && words[0] == "user") return config::user_key(words[1]);
    if (words.size() < 2 || words[0] != "sentinel") return std::nullopt;
    return key_of_line(LineWords(words.begin() + 1, words.end()));
  };
  std::string text = config::rewrite_text(*original, key_of, wanted);
  // A file that does not read back as it was meant would lose votes at the next start.
  const auto again = read_sentinel_lines(sentinel_lines_of(text).words);
  if (!again) return fail("the rewritten config file would not parse: {}", again.error().front().text);
  if (words_of(write_sentinel_lines(*again)) != words_of(lines)) {
    return fail("the rewritten config file would not reproduce the current state");
  }
  // A copy of a setting from an included file would override later edits of that file.
  if (!overrules && !elsewhere_.empty()) {
    std::set<LineWords> stated;
    for (const config::Directive& line : elsewhere_) {
      if (is_setting(line.words)) stated.insert(line.words);
    }
    for (size_t i = 0; i < lines.size(); ++i) wanted[i].append &= !stated.contains(lines[i].words);
    text = config::rewrite_text(*original, key_of, wanted);
  }
  // The edits are merged after that check, because a mistake in one must not keep the sentinel from saving a vote.
  kept_.clear();
  config::Edits edits = edits_ ? edits_->find(*original) : config::Edits();
  if (edits.empty()) return text;
  const EditedLines edited(std::move(edits), in_file(), state, joined_, restores_groups_);
  kept_ = edited.kept();
  edited.adjust(wanted);
  const auto key_unless_kept = [&](const config::Words& words) {
    auto key = key_of(words);
    if (key && edited.is_kept(*key)) key.reset();
    return key;
  };
  return config::rewrite_text(*original, key_unless_kept, wanted);
}

}  // namespace holdfast::sentinel
