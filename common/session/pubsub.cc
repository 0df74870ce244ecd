#include "common/session/pubsub.h"

#include <algorithm>

#include "common/base/text.h"
#include "common/session/broadcast.h"
#include "common/session/session_link.h"

namespace holdfast::server {

namespace {

struct Words {
  std::string_view subscribe, unsubscribe;
};

Words words(PubSub::Kind kind) {
  switch (kind) {
    case PubSub::Kind::channel:
      return {"subscribe", "unsubscribe"};
    case PubSub::Kind::pattern:
      return {"psubscribe", "punsubscribe"};
    case PubSub::Kind::shard:
      return {"ssubscribe", "sunsubscribe"};
  }
  return {};
}

Session::Subscriptions& names(Session& session, PubSub::Kind kind) {
  switch (kind) {
    case PubSub::Kind::channel:
      return session.channels;
    case PubSub::Kind::pattern:
      return session.patterns;
    case PubSub::Kind::shard:
      break;
  }
  return session.shard_channels;
}

// Returns the memory of a subscription: the name, and its place among the client's and among the channel's listeners.
size_t subscription_bytes(std::string_view name) { return 96 + name.size(); }

// Returns the count for a reply: channels and patterns together, shard channels by themselves.
int64_t count(const Session& session, PubSub::Kind kind) {
  const size_t total =
      kind == PubSub::Kind::shard ? session.shard_channels.size() : session.channels.size() + session.patterns.size();
  return static_cast<int64_t>(total);
}

void write_change(Session& session, PubSub::Kind kind, std::string_view word, const std::string_view* name) {
  auto& reply = session.reply();
  reply.push(3);
  reply.bulk(word);
  if (name != nullptr) {
    reply.bulk(*name);
  } else {
    reply.null();
  }
  reply.integer(count(session, kind));
}

void confirm(Session& session, PubSub::Kind kind, std::string_view word, const std::string_view* name) {
  const size_t begin = session.reply().buffer().size();
  write_change(session, kind, word, name);
  session.keep_message(begin);
}

void tell_link(Session& session, PubSub::Kind kind, std::string_view name, bool subscribed) {
  if (session.link != nullptr) session.link->subscription_changed(words(kind).subscribe, name, subscribed);
}

void write_message(resp::Writer& to, std::string_view word, std::string_view channel, std::string_view message) {
  to.push(3);
  to.bulk(word);
  to.bulk(channel);
  to.bulk(message);
}

void write_matched(resp::Writer& to, std::string_view pattern, std::string_view channel, std::string_view message) {
  to.push(4);
  to.bulk("pmessage");
  to.bulk(pattern);
  to.bulk(channel);
  to.bulk(message);
}

void update_type(Session& session) {
  if (session.type == ClientType::normal || session.type == ClientType::pubsub) {
    session.type = session.subscribed() ? ClientType::pubsub : ClientType::normal;
  }
}

}  // namespace

PubSub::Listeners& PubSub::table(Kind kind) {
  return kind == Kind::channel ? channels_ : kind == Kind::pattern ? patterns_ : shards_;
}

const PubSub::Listeners& PubSub::table(Kind kind) const { return const_cast<PubSub*>(this)->table(kind); }

void PubSub::subscribe(Session& session, Kind kind, std::string_view name) {
  if (names(session, kind).emplace(name, session.subscriptions_made).second) {
    ++session.subscriptions_made;
    table(kind)[std::string(name)].push_back(&session);
    session.subscription_bytes += subscription_bytes(name);
    tell_link(session, kind, name, true);
  }
  update_type(session);
  confirm(session, kind, words(kind).subscribe, &name);
}

bool PubSub::leave(Session& session, Kind kind, const std::string& name) {
  auto& listeners = table(kind);
  const auto found = listeners.find(name);
  if (found == listeners.end()) return false;
  if (std::erase(found->second, &session) == 0) return false;
  tell_link(session, kind, name, false);
  if (found->second.empty()) listeners.erase(found);
  return true;
}

void PubSub::end(Session& session, Kind kind, const std::string& name) {
  if (names(session, kind).erase(name) > 0) {
    leave(session, kind, name);
    session.subscription_bytes -= subscription_bytes(name);
  }
  update_type(session);
}

void PubSub::unsubscribe(Session& session, Kind kind, std::string_view name) {
  end(session, kind, std::string(name));
  confirm(session, kind, words(kind).unsubscribe, &name);
}

void PubSub::unsubscribe_all(Session& session, Kind kind) {
  const auto& mine = names(session, kind);
  if (mine.empty()) return confirm(session, kind, words(kind).unsubscribe, nullptr);
  std::map<uint64_t, std::string> in_order;
  for (const auto& [name, number] : mine) in_order.emplace(number, name);
  for (const auto& [number, name] : in_order) unsubscribe(session, kind, name);
}

void PubSub::forget(Session& session) {
  for (const Kind kind : {Kind::channel, Kind::pattern, Kind::shard}) {
    for (const auto& [name, number] : names(session, kind)) leave(session, kind, name);
    names(session, kind).clear();
  }
  session.subscription_bytes = 0;
  update_type(session);
}

void PubSub::end_shard_channels(const std::function<bool(std::string_view channel)>& ends) {
  std::vector<std::string> ended;
  for (const auto& [name, listeners] : shards_) {
    if (ends(name)) ended.push_back(name);
  }
  for (const std::string& name : ended) {
    const std::vector<Session*> listeners = shards_.find(name)->second;
    for (Session* session : listeners) {
      end(*session, Kind::shard, name);
      const std::string_view channel = name;
      const size_t begin = session->reply().buffer().size();
      write_change(*session, Kind::shard, words(Kind::shard).unsubscribe, &channel);
      session->message_came(begin);
      session->output_ready();
    }
  }
}

int64_t PubSub::deliver(const Listeners& listeners, std::string_view word, std::string_view channel,
                        std::string_view message) {
  const auto found = listeners.find(channel);
  if (found == listeners.end()) return 0;
  broadcast(found->second, channel.size() + message.size(), output_memory_,
            [&](resp::Writer& to) { write_message(to, word, channel, message); });
  return static_cast<int64_t>(found->second.size());
}

int64_t PubSub::publish(std::string_view channel, std::string_view message) {
  int64_t receivers = deliver(channels_, "message", channel, message);
  for (const auto& [pattern, sessions] : patterns_) {
    if (!glob_match(pattern, channel)) continue;
    broadcast(sessions, pattern.size() + channel.size() + message.size(), output_memory_,
              [&](resp::Writer& to) { write_matched(to, pattern, channel, message); });
    receivers += static_cast<int64_t>(sessions.size());
  }
  return receivers;
}

int64_t PubSub::publish_shard(std::string_view channel, std::string_view message) {
  return deliver(shards_, "smessage", channel, message);
}

std::string PubSub::repeat(Session& session, bool to_shard, std::string_view channel, std::string_view message) {
  std::string text;
  resp::Writer to(text, session.protocol());
  if (names(session, to_shard ? Kind::shard : Kind::channel).contains(std::string(channel))) {
    write_message(to, to_shard ? "smessage" : "message", channel, message);
  }
  if (to_shard) return text;
  for (const auto& [pattern, number] : session.patterns) {
    if (glob_match(pattern, channel)) write_matched(to, pattern, channel, message);
  }
  return text;
}

std::vector<std::string_view> PubSub::channels(Kind kind, std::optional<std::string_view> pattern) const {
  std::vector<std::string_view> found;
  for (const auto& [name, sessions] : table(kind)) {
    if (!pattern || glob_match(*pattern, name)) found.push_back(name);
  }
  return found;
}

size_t PubSub::subscriber_count(Kind kind, std::string_view channel) const {
  const auto found = table(kind).find(channel);
  return found == table(kind).end() ? 0 : found->second.size();
}

}  // namespace holdfast::server
