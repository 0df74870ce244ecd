#include "sentinel/proxy/core/drain.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/base/text.h"
#include "common/resp/request_parser.h"

namespace holdfast::sentinel::proxy {

namespace {

// A library that resends only the unanswered part of a transaction would execute that part without its MULTI.
bool ends_between_transactions(std::string_view input) {
  resp::RequestParser parser;
  bool open = false;
  for (; !input.empty(); input.remove_prefix(parser.consumed())) {
    if (parser.parse(input, {}) != resp::RequestParser::Status::request) return false;
    if (parser.args().empty()) continue;
    const std::string_view name = parser.args()[0];
    open = iequals(name, "multi") || (open && !iequals(name, "exec") && !iequals(name, "discard"));
  }
  return !open;
}

}  // namespace

void Drain::advance(ProxiedClient& client, bool more_input, Instant now) {
  using State = ProxiedClient::State;
  if (client.state() == State::relayed) return advance_relayed(client, more_input, now);
  active_at_ = client.active_at();
  const bool over = now - began_ >= kLimit;
  const bool due = now - began_ >= kGrace || (!client.waits_for_reply() && now - active_at_ >= kIdle);
  // Some libraries retry a whole pipeline, so the input should end where the client has paused.
  stopped_ = stopped_ || over || client.state() == State::ended ||
             (due && !more_input && !client.is_streaming() && ends_between_transactions(client.kept_input()));
  if (!stopped_) return;
  if (!client.waits_for_reply() || (over && client.state() != State::linked && !client.has_input_in_flight())) {
    client.end(std::nullopt);
  } else if (over && !client.awaits_prompt_reply()) {
    client.withdraw();
  }
}

// The proxy cannot know which replies are outstanding, and Redis drops unsent ones when its client's input ends. So the
// input ends only after both directions have been free of congestion for a while.
void Drain::advance_relayed(ProxiedClient& client, bool more_input, Instant now) {
  if (client.buffered_bytes() > 0) delivered_at_ = now;
  const bool idle = now - std::max(client.active_at(), delivered_at_) >= kIdle;
  stopped_ = stopped_ || now - began_ >= kLimit || (!more_input && (idle || now - began_ >= kGrace));
  if (stopped_ && idle) client.withdraw();
}

bool Drain::may_close(size_t undelivered, Instant now) {
  if (std::exchange(undelivered_, undelivered) != undelivered) delivered_at_ = now;
  const bool stalled = now - delivered_at_ >= kStalled;
  if (undelivered > 0) return stalled && now - active_at_ >= kUnread;
  return stalled || now - std::max(active_at_, discarded_at_) >= kIdle;
}

}  // namespace holdfast::sentinel::proxy
