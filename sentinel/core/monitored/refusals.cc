#include "sentinel/core/monitored/refusals.h"

#include <fmt/format.h>

#include "sentinel/core/rules/failure_detector.h"

namespace holdfast::sentinel {

namespace {

constexpr size_t kMaxWords = 200;
constexpr Millis kBrokenAgainAfter{500};

}  // namespace

void Refusals::note(Of what, std::string_view words) {
  if (words.empty()) {
    if (!known_.empty()) known_.erase(what);
  } else {
    known_[what] = words.substr(0, kMaxWords);
  }
}

void Refusals::note_broken_connection(std::string_view words, Instant now) {
  if (!first_broken_at_) first_broken_at_ = now;
  if (!has_replied_ || now - *first_broken_at_ >= kBrokenAgainAfter) note(Of::connection, words);
}

void Refusals::note_answer(Request::Kind kind, const Reply& reply) {
  has_replied_ = true;
  first_broken_at_.reset();
  const bool granted = !reply.is_error() || acceptable_ping_reply(reply);  // one that loads will serve again
  const std::string_view words = granted ? std::string_view() : reply.text;
  switch (kind) {
    case Request::Kind::ping:
      if (granted || words.starts_with("MISCONF")) note(Of::connection, "");
      return note(Of::ping, words);
    case Request::Kind::info:
      return note(Of::info, words);
    case Request::Kind::publish_hello:
      return note(Of::hello, words);
    default:
      return;
  }
}

std::string_view Refusals::of_service() const {
  return known_.empty() || known_.begin()->first > Of::ping ? std::string_view() : known_.begin()->second;
}

std::string refusal_text(std::string_view words) {
  const std::string_view code = words.substr(0, words.find(' '));
  if (code == "WRONGPASS" || words == "ERR invalid password") return "wrong user or password";
  if (code == "NOAUTH") return "it requires a password";
  return std::string(words);
}

}  // namespace holdfast::sentinel
