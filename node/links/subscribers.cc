#include "node/links/subscribers.h"

#include "common/session/broadcast.h"
#include "node/engine/node.h"
#include "node/links/linked_client.h"
#include "node/links/proxy_links.h"

namespace holdfast::node {

namespace {

constexpr Seconds kQuietAfter{1};

}  // namespace

void Subscribers::add(LinkedClient& client) {
  if (clients_.insert(&client).second && client.read_only()) ++read_only_;
}

void Subscribers::remove(LinkedClient& client) {
  if (clients_.erase(&client) > 0 && client.read_only()) --read_only_;
}

void Subscribers::keep(RecentMessages::Kind kind, std::string_view channel, std::string_view text) {
  unplaced_messages_ |= node_.in_transaction();
  last_message_ = node_.server().now();
  messages_.add(stream_.offset(), kind, channel, text, links_.age_clock());
  if (!quiet_.lasts_in(stream_.id()) || node_.is_replica()) return;
  quiet_.end();
  const std::string record = quiet_record();
  const std::string_view ping[] = {"PING", record};
  node_.effects().push_always({Effect::kNoDb, ping});
}

bool Subscribers::has_unplaced_messages() const { return node_.in_transaction() && unplaced_messages_; }

bool Subscribers::send_missed_messages(server::Session& session, int64_t offset, bool listener) {
  if (!(listener ? messages_.reach_back_with_notifications_to(offset) : messages_.reach_back_to(offset))) return false;
  for (const RecentMessages::Message& message : messages_.since(offset)) {
    const bool to_shard = message.kind == RecentMessages::Kind::shard_message;
    std::string text = server::PubSub::repeat(session, to_shard, message.channel, message.text);
    text.size() < server::kMinShared ? session.reply().raw(text) : session.take_message(share(std::move(text)));
  }
  return true;
}

// After a failover, thousands of subscribers may have missed the same large message.
std::shared_ptr<server::SharedMessage> Subscribers::share(std::string text) {
  auto& known = resent_[std::hash<std::string>()(text)];
  auto message = known.lock();
  if (message != nullptr && message->text() == text) return message;
  known = message = std::make_shared<server::SharedMessage>(std::move(text), node_.server().output_memory);
  return message;
}

void Subscribers::send_heartbeats() {
  for (LinkedClient* client : clients_) client->send_heartbeat();
  pacer_.sent(messages_, clients_.size(), node_.server().now());
}

void Subscribers::begin_quiet_period() {
  if (clients_.empty() || quiet_.lasts_in(stream_.id()) || !stream_.listening() || node_.in_transaction() ||
      messages_.quiet_since() > stream_.offset()) {
    return;
  }
  quiet_.begin({stream_.id(), messages_.quiet_since()});
  links_.send_record(quiet_record(), true);
}

void Subscribers::history_changed() {
  if (!messages_.reach_back_to(stream_.offset())) {
    messages_.reset(quiet_.since({stream_.id(), stream_.offset()}, stream_.former()));
  }
  messages_.limit_to(stream_.offset());
}

void Subscribers::end_turn() {
  if (unplaced_messages_) unplaced_messages_ = node_.in_transaction();
  if (pacer_.is_due(messages_, node_.server().now())) send_heartbeats();
}

void Subscribers::tick() {
  const Instant now = node_.server().now();
  messages_.expire(links_.age_clock());
  std::erase_if(resent_, [](const auto& entry) { return entry.second.expired(); });
  if (pacer_.is_due(messages_, now)) send_heartbeats();
  if (now - last_message_ >= kQuietAfter && links_.may_add_record()) begin_quiet_period();
}

std::string Subscribers::quiet_record() const { return StreamRecord::begin(StreamRecord::Kind::quiet) + quiet_.text(); }

void Subscribers::data_replaced() {
  messages_.reset(RecentMessages::kUnknown);
  quiet_.end();
}

}  // namespace holdfast::node
