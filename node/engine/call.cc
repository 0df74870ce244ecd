#include "node/engine/call.h"

#include <algorithm>

#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {

void Call::rewrite(std::span<const std::string_view> argv) {
  propagation = Propagation::rewritten;
  rewritten_.assign(argv.begin(), argv.end());
  size_t next = 0;  // arguments that are kept come in their order, with few others between them
  const auto is_argument = [&](std::string_view word) {
    for (size_t i = next; i < std::min(next + 3, args.size()); ++i) {
      if (word.data() != args[i].data() || word.size() > args[i].size()) continue;
      next = i + 1;
      return true;
    }
    const auto is_same = [word](std::string_view argument) {
      return argument.data() == word.data() && argument.size() >= word.size();
    };
    return word.size() >= memory::MutableText::kHeldFrom && std::ranges::any_of(args, is_same);
  };
  char* at = few_copied_.data();
  size_t room = few_copied_.size();
  for (size_t i = 0; i < rewritten_.size(); ++i) {
    const std::string_view word = rewritten_[i];
    if (is_argument(word)) continue;
    if (word.size() > room) {
      room = 0;
      for (size_t rest = i; rest < rewritten_.size(); ++rest) room += rewritten_[rest].size();
      copied_ = std::make_unique_for_overwrite<char[]>(room);
      at = copied_.get();
    }
    std::copy(word.begin(), word.end(), at);
    rewritten_[i] = {at, word.size()};
    at += word.size();
    room -= word.size();
  }
}

void Call::notify(uint32_t event_class, std::string_view event, std::string_view key) {
  node.notify(event_class, event, db(), key);
}

std::vector<std::string_view> Call::args_without_secrets() const {
  // The argument of a primary's PING is a record, which may contain password hashes or the ID of a proxy link.
  if (origin != Origin::client && args.size() == 2 && command.name == "ping") return {args[0], "(redacted)"};
  std::vector<std::string_view> shown(args.begin(), args.end());
  command::hide_secrets(command.spec->secrets, shown,
                        [this](std::string_view option) { return node.config_control().sensitive(option); });
  return shown;
}

}  // namespace holdfast::node
