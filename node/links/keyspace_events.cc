#include "node/links/keyspace_events.h"

#include <algorithm>
#include <utility>

#include "common/base/text.h"
#include "common/log/log.h"
#include "node/engine/execution_unit.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"
#include "node/links/linked_client.h"
#include "node/links/proxy_links.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kEventsOption = "notify-keyspace-events";
constexpr char kAdds = '+';  // begins a value that does not replace the replica's

std::string with_classes(std::string value, std::string_view added) {
  constexpr std::string_view kNotInAll = "KEmn";
  for (const char letter : added) {
    if (!value.contains(letter) && (!value.contains('A') || kNotInAll.contains(letter))) value += letter;
  }
  return value;
}

}  // namespace

// --- Notifications.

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

// --- The option.

std::string KeyspaceEvents::option_value() const {
  return node_.config_control().get({&kEventsOption, 1}).at(0).second;
}

bool KeyspaceEvents::is_option(std::string_view name) { return iequals(name, kEventsOption); }

// In strict mode, the reply waits until any successor has the value.
void KeyspaceEvents::option_set(Call& call) {
  must_send_option_ = shares_option_ = call.session.link != nullptr && !node_.is_replica();
  if (!shares_option_ || !links_.may_add_record()) return;
  must_send_option_ = false;
  links_.add_record(StreamRecord::begin(StreamRecord::Kind::event_classes) + option_value(), false);
  if (ExecutionUnit::confirm_primary(node_)) call.reply_dependence = UINT64_MAX;
}

void KeyspaceEvents::apply_option(std::string_view body) {
  shares_option_ = true;
  const std::string value = body.starts_with(kAdds) ? with_classes(option_value(), body.substr(1)) : std::string(body);
  if (value == option_value()) return;
  const std::string_view pair[] = {kEventsOption, value};
  if (const auto set = node_.config_control().set(pair, false); !set) {
    shares_option_ = false;
    return log::warning("This replica keeps its own {}, because it cannot use the primary's: {}", kEventsOption,
                        set.error().text);
  }
  log::notice("Setting {} to \"{}\", because a client of a proxy has set it on the primary.", kEventsOption, value);
}

void KeyspaceEvents::end_turn() {
  if (const uint32_t classes = node_.config().notify_events; std::exchange(noted_classes_, classes) != classes) {
    for (LinkedClient* client : links_.subscribers().clients()) client->note_event_classes();
    links_.subscribers().send_heartbeats();
  }
  if (!must_send_option_ || !stream_.listening() || node_.in_transaction()) return;
  must_send_option_ = false;
  links_.send_record(StreamRecord::begin(StreamRecord::Kind::event_classes) + kAdds + option_value(), false);
}

}  // namespace holdfast::node
