// The filters of CLIENT LIST and CLIENT KILL: a word and its value each, most with NOT- before the word as well. A client
// must match them all; of two with the same word the later counts.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>

#include "common/handlers/command_context.h"
#include "common/session/session.h"

namespace holdfast::server {

// Returns the test for ADDR. It looks for a client of the proxy by its own address, unless a connection has that address.
std::function<bool(const Session&)> address_test(const Server& server, const std::string& address);

class ClientFilter {
 public:
  // Reads the filters from argument `first` on. Returns false after replying an error.
  bool read(CommandContext& context, size_t first);
  void add(std::string word, std::function<bool(const Session&)> test) { tests_[std::move(word)] = std::move(test); }

  bool matches(const Session& session) const;
  bool has_only(const std::string& word) const { return tests_.size() == 1 && tests_.contains(word); }
  std::optional<bool> skip_me;

 private:
  std::map<std::string, std::function<bool(const Session&)>> tests_;
};

}  // namespace holdfast::server
