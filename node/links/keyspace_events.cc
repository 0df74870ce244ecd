#include "node/links/keyspace_events.h"

#include <algorithm>
#include <utility>

#include "node/engine/node.h"
#include "node/links/linked_client.h"
#include "node/links/proxy_links.h"

namespace holdfast::node {

bool KeyspaceEvents::may_match(std::string_view name, bool pattern) {
  const std::string_view fixed = pattern ? name.substr(0, name.find_first_of("*?[\\")) : name;
  return std::ranges::any_of(std::initializer_list<std::string_view>{"__keyspace@", "__keyevent@"},
                             [&](std::string_view prefix) {
                               return fixed.starts_with(prefix) || (fixed != name && prefix.starts_with(fixed));
                             });
}

void KeyspaceEvents::remove_listener(bool may_resume) {
  --listeners_;
  if (may_resume) absent_since_ = stream_.offset();
}

void KeyspaceEvents::primary_changed() {
  absent_since_ = links_.in_use() && !stream_.id2().is_zero() ? std::optional(stream_.offset()) : std::nullopt;
}

// The subscriptions of an absent listener are unknown, so every notification is kept until it can no longer resume.
void KeyspaceEvents::notified(std::string_view channel, std::string_view text, bool received) {
  const bool awaited =
      absent_since_ && links_.subscribers().messages().reach_back_with_notifications_to(*absent_since_);
  if (!(awaited || (received && listeners_ > 0)) || !stream_.listening() || node_.loading()) return;
  links_.subscribers().keep(RecentMessages::Kind::notification, channel, text);
  std::string record = StreamRecord::begin(StreamRecord::Kind::notification);
  link::put_string(record, channel);
  record += text;
  const std::string_view ping[] = {"PING", record};
  node_.effects().push_remark({Effect::kNoDb, ping});
}

void KeyspaceEvents::apply_notification(std::string_view body) {
  link::Reader reader(body);
  const std::string_view channel = reader.string();
  if (reader.ok()) links_.subscribers().keep(RecentMessages::Kind::notification, channel, reader.rest());
}

void KeyspaceEvents::end_turn() {
  const uint32_t classes = node_.config().notify_events;
  if (std::exchange(noted_classes_, classes) == classes) return;
  for (LinkedClient* client : links_.subscribers().clients()) client->note_event_classes();
  links_.subscribers().send_heartbeats();
}

}  // namespace holdfast::node
