#include "node/role/replica_record.h"

#include <fmt/format.h>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

// A replica may announce any text as its address.
bool is_one_word(std::string_view host) {
  return !host.empty() && std::ranges::all_of(host, [](unsigned char c) { return c > ' ' && c < 0x7f; });
}

}  // namespace

void ReplicaRecord::go_on_as(const RunId& id, const RunId& former, int64_t former_until) {
  if (!history.empty() && history.back().id == id) return;
  for (Part& part : history) part.until = std::min(part.until, former_until);
  if (emptied_at > former_until) emptied_at = -1;  // offsets begin anew
  std::erase_if(history, [&](const Part& part) { return part.id == id; });
  if (!former.is_zero() && !knows(former)) history.push_back({former, former_until});
  history.push_back({id, kOpen});
  if (history.size() > kMaxParts) history.erase(history.begin(), history.end() - kMaxParts);
}

std::string ReplicaRecord::text() const {
  std::string text =
      "# Written by holdfast-node while it has replicas, and removed when it ends in order. If it is here at start, the "
      "node crashed, and takes back from its replicas what its files lack.\n";
  for (const Part& part : history) text += fmt::format("history {} {}\n", part.id.view(), part.until);
  for (const Endpoint& replica : replicas) {
    if (is_one_word(replica.host)) text += fmt::format("replica {} {}\n", replica.host, replica.port);
  }
  if (emptied_at >= 0) text += fmt::format("emptied {}\n", emptied_at);
  return text;
}

std::optional<ReplicaRecord> ReplicaRecord::parse(std::string_view text) {
  ReplicaRecord record;
  while (!text.empty()) {
    const size_t end = std::min(text.find('\n'), text.size());
    std::string_view line = text.substr(0, end);
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.ends_with('\r')) line.remove_suffix(1);
    const auto words = split(line, ' ');
    const auto number = words.size() > 1 ? parse_int64(words.back()) : std::nullopt;
    if (!number) continue;
    if (words[0] == "history" && words.size() == 3) {
      if (const auto id = RunId::parse(words[1])) record.history.push_back({*id, *number});
    } else if (words[0] == "replica" && words.size() == 3 && *number >= 0 && *number <= 65535) {
      record.replicas.push_back({std::string(words[1]), static_cast<uint16_t>(*number)});
    } else if (words[0] == "emptied" && words.size() == 2) {
      record.emptied_at = *number;
    }
  }
  if (record.replicas.empty() || record.history.empty()) return std::nullopt;
  return record;
}

}  // namespace holdfast::node
