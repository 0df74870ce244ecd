// What an instance refuses this sentinel, in the words of its errors. For operators only: no decision depends on it.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "common/time/clock.h"
#include "sentinel/model/actions.h"

namespace holdfast::sentinel {

class Refusals {
 public:
  enum class Of : uint8_t { connection, ping, subscribe, info, hello };  // the gravest first

  // Replaces what was known of `what`; no words: it is granted.
  void note(Of what, std::string_view words);
  // Notes what the answer to a request shows. Whoever answers PING has taken the login as well.
  void note_answer(Request::Kind kind, const Reply& reply);
  // Notes why a new connection ended before its first reply. A process that exits resets the connections that it has
  // yet to accept, so after an instance has replied, this counts only if it happens again later.
  void note_broken_connection(std::string_view words, Instant now);
  // The instance cannot be reached any more, so that what it said is out of date.
  void forget() { *this = {}; }

  // Returns the gravest one; "" if there is none.
  std::string_view gravest() const { return known_.empty() ? std::string_view() : known_.begin()->second; }
  // Returns why no PING is answered as it should be; "" if that is for another reason.
  std::string_view of_service() const;

 private:
  std::map<Of, std::string> known_;
  bool has_replied_ = false;
  std::optional<Instant> first_broken_at_;  // since the last reply
};

// Returns the error in an operator's words.
std::string refusal_text(std::string_view words);

}  // namespace holdfast::sentinel
