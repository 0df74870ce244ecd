#include "node/replication/member_state.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "common/base/append_format.h"
#include "common/base/text.h"
#include "common/fs/file_system.h"
#include "common/quorum/identity.h"

namespace holdfast::node {

namespace {

using StateWords = std::span<const std::string_view>;

constexpr std::array<std::string_view, 3> kProcessEnds{"running", "stopped", "saved"};
constexpr std::string_view kLastStateLine = "complete";

std::vector<std::string_view> state_lines(std::string_view text) {
  std::vector<std::string_view> lines = split(text, '\n');
  for (std::string_view& line : lines) line = line.substr(0, line.find_last_not_of(" \t\r") + 1);
  std::erase(lines, std::string_view());
  return lines;
}

std::optional<Endpoint> state_address(StateWords words) {
  const auto host = words.size() >= 3 ? unescape_word(words[1]) : std::nullopt;
  const auto port = host ? parse_uint64(words[2]) : std::nullopt;
  if (!host || !port || *port > UINT16_MAX) return std::nullopt;
  return Endpoint{*host, static_cast<uint16_t>(*port)};
}

// Ignores the lines that this version does not know.
void read_state_line(MemberState& state, StateWords words) {
  const std::string_view key = words[0], value = words[1];
  if (key == "group") state.group = RunId::parse(value);
  if (key == "name") state.name = unescape_word(value).value_or("");
  if (key == "listed-with") state.listed_with = unescape_word(value).value_or("");
  if (key == "inherited-entries") state.inherited_entries = parse_entries(value).value_or(MemberEntries());
  if (key == "source-entries") state.source_entries = parse_entries(value).value_or(MemberEntries());
  if (key == "epoch") state.epoch = parse_uint64(value).value_or(0);
  if (key == "node") state.node = RunId::parse(value);
  if (key == "history") state.history = parse_history(value).value_or(History());
  if (key == "role") state.primary = value == "primary";
  if (key == "handed-over") state.handed_over = RunId::parse(value);
  if (key == "claimed") state.claimed = RunId::parse(value);
  if (key == "others-persist") state.others_persist = value == "yes";
  if (key == "stale-up-to") state.stale_up_to = parse_int64(value).value_or(-1);
  if (const auto* const end = std::ranges::find(kProcessEnds, value); key == "process" && end != kProcessEnds.end()) {
    state.end = static_cast<MemberState::End>(end - kProcessEnds.begin());
  }
  const auto address = state_address(words);
  if (!address) return;
  if (key == "member") state.members.push_back(*address);
  if (key == "followed") state.followed.push_back(*address);
  if (key == "replica") state.replicas.push_back({*address, words.back() == "foreign"});
}

// Version 0.3 kept this file only while it was a primary with replicas, and removed it at a clean shutdown. Each of
// its "history" lines gives the offset at which a branch ends.
std::optional<MemberState> read_replica_record(std::string_view text) {
  MemberState state{.primary = true};
  int64_t from = 0;
  for (const std::string_view line : state_lines(text)) {
    const auto words = split(line, ' ');
    const auto number = words.size() > 1 ? parse_int64(words.back()) : std::nullopt;
    if (!number) continue;
    if (const auto id = RunId::parse(words[1]); words[0] == "history" && id) {
      if (from < 0) state.history = {};  // the earlier branches were left for good
      state.history.add({*id, std::max<int64_t>(std::exchange(from, *number), 0)});
    }
    if (const auto address = state_address(words); words[0] == "replica" && address) {
      state.replicas.push_back({*address, true});
    }
    if (words[0] == "emptied") state.stale_up_to = *number;
  }
  if (state.replicas.empty() || state.history.empty()) return std::nullopt;
  return state;
}

}  // namespace

std::string MemberFile::path_of(std::string_view name, std::string_view extension) const {
  return join_path(config_.directory, fmt::format("{}-{}.{}", name, config_.port, extension));
}

bool MemberFile::in_place() const { return directory_of(path_) == directory_of(path_of("node", "state")); }

void MemberFile::load() {
  path_ = path_of("node", "state");
  if (const auto text = store_.read(path_)) {
    exists_ = parse(*text);
    exists_ ? void(found_ = state_) : store_.unreadable(path_);
  }
  // This file is the newer one if both exist, because that takes a downgrade.
  const std::string record_path = path_of("replicas", "record");
  const auto record = store_.read(record_path);
  if (!record) return;
  if (const auto imported = read_replica_record(*record)) {
    sections_.erase("seal");  // the old version has written the data files since
    put(*imported);
    found_ = imported;
    if (!sync()) return;
  }
  store_.remove(record_path);
}

bool MemberFile::parse(std::string_view text) {
  const std::vector<std::string_view> lines = state_lines(text);
  if (lines.empty() || lines.back() != kLastStateLine) return false;
  for (const std::string_view line : lines) {
    const auto words = split(line, ' ');
    if (words.size() < 2) continue;
    if (words[0].ends_with(':')) {
      const std::string name(words[0].substr(0, words[0].size() - 1));
      sections_[name] += fmt::format("{}\n", line.substr(words[0].size() + 1));
    } else {
      read_state_line(state_, words);
    }
  }
  return true;
}

std::string MemberFile::text() const {
  std::string text =
      "# holdfast-node keeps its membership of a group here. Do not back this file up or copy it to another node.\n";
  const auto add_id = [&](std::string_view key, const std::optional<RunId>& id) {
    if (id) append_format(text, "{} {}\n", key, id->view());
  };
  const auto add_digests = [&](std::string_view key, const MemberEntries& entries) {
    if (!entries.empty()) append_format(text, "{} {}\n", key, entries_text(entries));
  };
  const auto add_address = [&](std::string_view key, const Endpoint& address, std::string_view more = "") {
    if (!address.host.empty()) append_format(text, "{} {} {}{}\n", key, escape_word(address.host), address.port, more);
  };
  add_id("group", state_.group);
  if (!state_.name.empty()) append_format(text, "name {}\n", escape_word(state_.name));
  append_format(text, "epoch {}\nrole {}\nprocess {}\nhistory {}\n", state_.epoch,
                state_.primary ? "primary" : "replica", kProcessEnds.at(static_cast<size_t>(state_.end)),
                text_of(state_.history));
  if (!state_.listed_with.empty()) append_format(text, "listed-with {}\n", escape_word(state_.listed_with));
  add_digests("inherited-entries", state_.inherited_entries);
  add_digests("source-entries", state_.source_entries);
  add_id("node", state_.node);
  add_id("handed-over", state_.handed_over);
  add_id("claimed", state_.claimed);
  if (state_.stale_up_to >= 0) append_format(text, "stale-up-to {}\n", state_.stale_up_to);
  if (state_.others_persist) text += "others-persist yes\n";
  for (const Endpoint& member : state_.members) add_address("member", member);
  for (const Endpoint& primary : state_.followed) add_address("followed", primary);
  for (const auto& [address, foreign] : state_.replicas) add_address("replica", address, foreign ? " foreign" : "");
  for (const auto& [name, lines] : sections_) {
    for (const std::string_view line : state_lines(lines)) append_format(text, "{}: {}\n", name, line);
  }
  return fmt::format("{}{}\n", text, kLastStateLine);
}

void MemberFile::put(const MemberState& state) {
  if (state == state_) return;
  state_ = state;
  rewrite();
}

void MemberFile::put_section(std::string_view name, std::string text) {
  if (!text.empty() && !text.ends_with('\n')) text += '\n';
  if (text == section(name)) return;
  sections_[std::string(name)] = std::move(text);
  rewrite();
}

std::string_view MemberFile::section(std::string_view name) const {
  const auto found = sections_.find(name);
  return found == sections_.end() ? std::string_view() : found->second;
}

Result<> MemberFile::erase_section(std::string_view name) {
  put_section(name, "");
  if (sync()) return {};
  store_.remove(path_);
  return store_.read(path_) ? fail("{} can be neither written nor removed", path_) : Result<>();
}

void MemberFile::rewrite() {
  if (exists_) store_.write(path_, text());
}

void MemberFile::retry() {
  if (store_.failed()) rewrite();
}

void MemberFile::create() {
  if (path_.empty()) path_ = path_of("node", "state");
  if (!std::exchange(exists_, true)) store_.write(path_, text());
}

// The disk may have recovered since a background write failed.
Result<> MemberFile::sync() {
  create();
  if (store_.finish()) return {};
  store_.write(path_, text());
  return store_.finish();
}

}  // namespace holdfast::node
