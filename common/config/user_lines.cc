#include "common/config/user_lines.h"

#include <string_view>
#include <unordered_set>

namespace holdfast::config {

std::vector<OwnedLine> user_lines(const access::Users& users, const std::string& password,
                                  std::span<const Directive> elsewhere) {
  std::vector<OwnedLine> lines;
  std::unordered_set<std::string_view> unchanged;
  for (const Directive& line : elsewhere) {
    if (line.words.empty()) continue;
    if (users.says_the_same(line.words)) {
      unchanged.insert(line.words[0]);
    } else {
      lines.push_back(overruling_line(line));
    }
  }
  access::User usual = access::User::open(std::string(access::kDefaultUser), &users.catalog());
  if (!password.empty()) (void)usual.apply(">" + password);
  if (users.has_file_passwords()) (void)usual.apply("resetpass");
  for (const auto& [name, user] : users.table()) {
    if (unchanged.contains(name)) continue;
    Words words{"user"};
    for (std::string& word : user->words()) words.push_back(std::move(word));
    lines.push_back({user_key(name), write_line(words), !(*user == usual)});
  }
  return lines;
}

}  // namespace holdfast::config
