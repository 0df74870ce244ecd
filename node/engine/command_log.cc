#include "node/engine/command_log.h"

#include <fmt/format.h>

namespace holdfast::node {
namespace {

constexpr size_t kMaxArguments = 32;
constexpr size_t kLongestArgument = 128;

}  // namespace

void CommandLog::add(std::span<const std::string_view> args, int64_t unix_seconds, int64_t amount, std::string address,
                     std::string client_name, size_t max_length) {
  if (max_length == 0) return;
  Item item{next_id_++, unix_seconds, amount, {}, std::move(address), std::move(client_name)};
  for (size_t i = 0; i < args.size(); ++i) {
    if (i + 1 == kMaxArguments && args.size() > kMaxArguments) {
      item.args.push_back(fmt::format("... ({} more arguments)", args.size() - kMaxArguments + 1));
      break;
    }
    std::string text(args[i].substr(0, kLongestArgument));
    if (args[i].size() > kLongestArgument)
      text += fmt::format("... ({} more bytes)", args[i].size() - kLongestArgument);
    item.args.push_back(std::move(text));
  }
  items_.push_front(std::move(item));
  trim(max_length);
}

void CommandLog::trim(size_t max_length) {
  while (items_.size() > max_length) items_.pop_back();
}

}  // namespace holdfast::node
