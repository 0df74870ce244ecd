#include "common/quorum/identity.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "common/base/member_address.h"
#include "common/base/text.h"

namespace holdfast {

namespace {

constexpr std::array<std::string_view, 3> kIdentityRoles{"primary", "replica", "unconfirmed"};
constexpr std::array<std::pair<std::string_view, std::optional<RunId> Identity::*>, 4> kIdentityIds{
    {{"group", &Identity::group},
     {"node", &Identity::node},
     {"claim", &Identity::restore_claim},
     {"named", &Identity::named}}};
constexpr std::array<std::pair<std::string_view, bool Identity::*>, 7> kIdentityFlags{
    {{"joined", &Identity::joined},
     {"inherits", &Identity::inherits},
     {"cache", &Identity::cache},
     {"catching-up", &Identity::catching_up},
     {"holding", &Identity::holding},
     {"unpromotable", &Identity::unpromotable},
     {"merges-2", &Identity::merges_version_2}}};

template <class T>
bool assign_parsed(T& field, std::optional<T> value) {
  if (value) field = std::move(*value);
  return value.has_value();
}

bool read_identity_field(Identity& identity, std::string_view field, std::string_view value) {
  for (const auto& [name, id] : kIdentityIds) {
    if (field == name) return (identity.*id = RunId::parse(value)).has_value();
  }
  for (const auto& [name, flag] : kIdentityFlags) {
    if (field == name) identity.*flag = value == "1";
  }
  if (field == "entries") return assign_parsed(identity.entries, parse_entries(value));
  if (field == "run") return assign_parsed(identity.run, RunId::parse(value));
  if (field == "epoch") return assign_parsed(identity.epoch, parse_uint64(value));
  if (field == "history") return assign_parsed(identity.history, parse_history(value));
  if (field == "name") return assign_parsed(identity.name, unescape_word(value));
  if (field == "site") return assign_parsed(identity.site, unescape_word(value));
  if (field != "role") return true;
  const auto* const role = std::ranges::find(kIdentityRoles, value);
  if (role == kIdentityRoles.end()) return false;
  identity.role = static_cast<Identity::Role>(role - kIdentityRoles.begin());
  return true;
}

}  // namespace

void add_entries(MemberEntries& entries, std::string_view line) {
  for (const Endpoint& node : parse_member_nodes(line)) {
    if (entries.size() < Identity::kMostEntries) entries.insert(member_digest(node));
  }
}

std::string entries_text(const MemberEntries& entries) { return fmt::to_string(fmt::join(entries, "/")); }

std::optional<MemberEntries> parse_entries(std::string_view text) {
  MemberEntries entries;
  for (const std::string_view word : split(text, '/')) {
    const auto digest = parse_uint64(word);
    if (!digest || *digest > UINT32_MAX) return std::nullopt;
    if (entries.size() < Identity::kMostEntries) entries.insert(static_cast<uint32_t>(*digest));
  }
  return entries;
}

bool Identity::lists_none_of(const MemberEntries& known) const {
  const auto is_listed = [this](uint32_t entry) { return entries.contains(entry); };
  return !known.empty() && !entries.empty() && std::ranges::none_of(known, is_listed);
}

std::string text_of(const Identity& identity) {
  std::string text = fmt::format("run={};role={};epoch={}", identity.run.view(),
                                 kIdentityRoles.at(static_cast<size_t>(identity.role)), identity.epoch);
  if (!identity.name.empty()) text += ";name=" + escape_word(identity.name);
  if (!identity.site.empty()) text += ";site=" + escape_word(identity.site);
  if (!identity.entries.empty()) text += ";entries=" + entries_text(identity.entries);
  for (const auto& [name, field] : kIdentityIds) {
    if (const std::optional<RunId>& id = identity.*field) text += fmt::format(";{}={}", name, id->view());
  }
  for (const auto& [name, flag] : kIdentityFlags) {
    if (identity.*flag) text += fmt::format(";{}=1", name);
  }
  return text + ";history=" + text_of(identity.history);
}

std::optional<Identity> parse_identity(std::string_view text) {
  if (text.size() > Identity::kLongestText) return std::nullopt;
  Identity identity;
  for (const std::string_view part : split(text, ';')) {
    const size_t equals = part.find('=');
    if (equals == std::string_view::npos) return std::nullopt;
    if (!read_identity_field(identity, part.substr(0, equals), part.substr(equals + 1))) return std::nullopt;
  }
  if (identity.run.is_zero()) return std::nullopt;
  return identity;
}

std::string escape_word(std::string_view text) {
  std::string word;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    const bool plain = byte > ' ' && byte < 0x7f && c != '%' && c != ';' && c != '=' && c != ',';
    word += plain ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  return word;
}

std::optional<std::string> unescape_word(std::string_view word) {
  std::string text;
  while (!word.empty()) {
    auto byte = static_cast<uint8_t>(word.front());
    const size_t length = byte == '%' ? 3 : 1;
    if (word.size() < length) return std::nullopt;
    if (length > 1 && std::from_chars(&word[1], word.data() + length, byte, 16).ptr != word.data() + length) {
      return std::nullopt;
    }
    text += static_cast<char>(byte);
    word.remove_prefix(length);
  }
  return text;
}

}  // namespace holdfast
