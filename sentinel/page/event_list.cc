#include "sentinel/page/event_list.h"

#include <cctype>
#include <ranges>
#include <string>
#include <vector>

#include "common/base/text.h"
#include "common/page/words.h"
#include "sentinel/view/phrases.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kShown = 10;

// Returns the member that an event is about, or "" if it names none. The payload is
// `<type> <name> <ip> <port> ...`, of +switch-master `<name> <old ip> <old port> <new ip> <new port>`.
std::string subject_of(const ToldEvent& event, const GroupStatus& status) {
  const auto words = split(event.payload, ' ');
  const bool of_switch = event.name == "+switch-master";
  const bool of_instance = words[0] == "master" || words[0] == "slave" || words[0] == "sentinel";
  if (!of_switch && !of_instance) return "";
  const size_t host = of_switch ? 3 : 2;
  if (words.size() < host + 2) return "";
  const auto port = parse_uint64(words[host + 1]);
  if (!port || *port > 65535) return "";
  return *port == 0 ? "The group" : status.name_at({std::string(words[host]), static_cast<uint16_t>(*port)});
}

// A payload has a placeholder address while a joined group has no primary.
std::string readable_payload(std::string payload) {
  constexpr std::string_view kPlaceholder = " 0.0.0.0 0";
  for (size_t at = 0; (at = payload.find(kPlaceholder, at)) != std::string::npos;)
    payload.replace(at, kPlaceholder.size(), " (no primary)");
  return payload;
}

page::Html sentence_of(const ToldEvent& event, const GroupStatus& status) {
  const EventPhrase phrase = event_phrase(event.name);
  if (phrase.says.empty()) return page::html("{}", readable_payload(event.payload));
  const std::string subject = phrase.of_instance ? subject_of(event, status) : "";
  if (!subject.empty()) return page::html("<b>{}</b> {}.", subject, phrase.says);
  const auto capital = static_cast<char>(std::toupper(static_cast<unsigned char>(phrase.says.front())));
  return page::html("{}{}.", std::string(1, capital), phrase.says.substr(1));
}

}  // namespace

page::Html event_list(std::span<const ToldEvent> events, std::string_view group, const GroupStatus& status) {
  page::Html list = page::html("<ol class=\"events\">");
  size_t count = 0;
  for (const ToldEvent& event : std::views::reverse(events)) {
    if (event.primary != group && !event.primary.empty()) continue;
    if (++count > kShown) break;
    list.add("<li>{}<span>{}</span><code title=\"{}\">{}</code></li>", page::moment(event.unix_ms),
             sentence_of(event, status), readable_payload(event.payload), event.name);
  }
  return list.add("</ol>");
}

}  // namespace holdfast::sentinel
