#include "common/quorum/history.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <limits>

#include "common/base/text.h"

namespace holdfast {

namespace {

// This is far beyond any real offset or duration, and leaves room to add them up.
constexpr int64_t kLargestInHistory = int64_t{1} << 56;

std::optional<int64_t> parse_history_number(std::string_view text) {
  const auto number = parse_int64(text);
  return number && *number >= 0 && *number <= kLargestInHistory ? number : std::nullopt;
}

std::optional<Branch> parse_branch(std::string_view text) {
  const bool supersedes = text.ends_with('!');
  if (supersedes) text.remove_suffix(1);
  const auto parts = split(text, '@');
  if (parts.size() != 2) return std::nullopt;
  const auto numbers = split(parts[1], '~');
  if (numbers.empty() || numbers.size() > 2) return std::nullopt;
  const auto id = RunId::parse(parts[0]);
  const auto from = parse_history_number(numbers[0]);
  const auto served = numbers.size() == 2 ? parse_history_number(numbers[1]) : Branch::kUnknown;
  if (!id || !from || !served) return std::nullopt;
  return Branch{*id, *from, *served, supersedes};
}

}  // namespace

History History::of_redis(const RunId& id, const RunId& id2, int64_t second_offset, int64_t offset) {
  History history{.offset = offset, .written = offset};
  const bool continued = !id2.is_zero() && second_offset > 0;
  if (continued) history.add({id2});
  if (!id.is_zero()) history.add({id, continued ? second_offset - 1 : 0});
  return history;
}

HistoryPosition History::last_write() const {
  if (empty()) return {};
  size_t i = branches.size() - 1;
  while (i > 0 && !branches[i].supersedes && written <= branches[i].from) --i;
  return {branches[i].id, written};
}

bool History::has(const RunId& id) const { return std::ranges::find(branches, id, &Branch::id) != branches.end(); }

bool History::passes_through(const RunId& id, int64_t at) const {
  int64_t end = std::max(offset, written);
  for (auto branch = branches.rbegin(); branch != branches.rend(); ++branch) {
    if (branch->id == id) return at <= end;
    end = branch->supersedes ? std::numeric_limits<int64_t>::max() : std::min(end, branch->from);
  }
  return false;
}

// A branch that has added no write holds the same data as the one before it, so either of them may be the common one.
bool History::descends_from(const History& other) const {
  if (other.written == kSomewhere) return branch() == other.branch();  // It may be ahead of any successor.
  for (auto branch = other.branches.rbegin(); branch != other.branches.rend(); ++branch) {
    if (passes_through(branch->id, other.written)) return true;
    if (branch->supersedes || other.written > branch->from) return false;
  }
  return other.empty();
}

bool History::related_to(const History& other) const {
  return std::ranges::any_of(branches, [&](const Branch& branch) { return other.has(branch.id); });
}

std::optional<int64_t> History::served_since(const RunId& id) const {
  int64_t total = 0;
  for (auto branch = branches.rbegin(); branch != branches.rend(); ++branch) {
    if (branch->id == id) return total;
    if (branch->served_ms == Branch::kUnknown) break;
    total += branch->served_ms;
  }
  return std::nullopt;
}

void History::add(const Branch& branch) {
  std::erase_if(branches, [&](const Branch& each) { return each.id == branch.id; });
  branches.push_back(branch);
  if (branches.size() > kMaxBranches) branches.erase(branches.begin());
}

void History::inherit(const History& other) {
  for (auto own = branches.rbegin(); own != branches.rend(); ++own) {
    const auto common = std::ranges::find(other.branches, own->id, &Branch::id);
    if (common == other.branches.end()) continue;
    // The other history may begin here, and then this one knows more.
    if (common == other.branches.begin() && std::next(own) != branches.rend()) return;
    const std::vector<Branch> later(own.base(), branches.end());
    branches.assign(other.branches.begin(), std::next(common));
    for (const Branch& branch : later) add(branch);
    return;
  }
}

std::string text_of(const History& history) {
  std::string text = fmt::format("{}/{}", history.offset, history.written);
  for (const Branch& branch : history.branches) {
    text += fmt::format("/{}@{}", branch.id.view(), branch.from);
    if (branch.served_ms != Branch::kUnknown) text += fmt::format("~{}", branch.served_ms);
    if (branch.supersedes) text += '!';
  }
  return text;
}

std::optional<History> parse_history(std::string_view text) {
  const auto parts = split(text, '/');
  if (parts.size() < 2 || parts.size() > 2 + History::kMaxBranches) return std::nullopt;
  const auto offset = parse_history_number(parts[0]), written = parse_history_number(parts[1]);
  if (!offset || !written) return std::nullopt;
  History history{.offset = *offset, .written = *written};
  for (size_t i = 2; i < parts.size(); ++i) {
    const auto branch = parse_branch(parts[i]);
    if (!branch || history.has(branch->id)) return std::nullopt;
    history.branches.push_back(*branch);
  }
  return history;
}

}  // namespace holdfast
