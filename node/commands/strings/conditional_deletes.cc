// DIGEST, and the commands that delete a key if its value is the expected one: DELEX, DELIFEQ.
#include "node/commands/strings/value_condition.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/engine/node.h"
#include "node/types/text_digest.h"

namespace holdfast::node {
namespace {

void digest(Call& call) {
  const Entry* entry = call.keys.read(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  if (entry == nullptr) return call.reply.null();
  Value::Scratch scratch;
  call.reply.bulk(text_digest(entry->bytes(scratch)));
}

void delete_and_reply(Call& call) {
  const bool lazily = call.node.config().lazyfree_user_del;
  call.keys.erase(call.db(), call.args[1], free_mode(lazily));
  call.notify(kNotifyGeneric, "del", call.args[1]);
  call.rewrite({delete_command(lazily), call.args[1]});
  call.reply.integer(1);
}

void delex(Call& call) {
  if (call.argc() != 2 && call.argc() != 4) {
    return call.reply.error("ERR wrong number of arguments for 'delex' command");
  }
  const Entry* entry = call.keys.find(call.db(), call.args[1]);
  if (call.cells != nullptr && call.argc() == 2) call.cells->clear(call.args[1]);
  if (entry == nullptr) return call.reply.integer(0);
  if (call.argc() == 2) return delete_and_reply(call);
  if (entry->type() != ValueType::string) {
    return call.reply.error("ERR Key should be of string type if conditions are specified");
  }
  const ValueCondition condition{condition_named(call.args[2]), call.args[3]};
  if (!condition) return call.reply.error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
  Value::Scratch scratch;
  const auto holds = holds_for(call, condition, entry->bytes(scratch));
  if (!holds) return;
  *holds ? delete_and_reply(call) : call.reply.integer(0);
}

void delifeq(Call& call) {
  const Entry* entry = call.keys.find(call.db(), call.args[1]);
  if (!string_or_none(call, entry)) return;
  Value::Scratch scratch;
  if (entry == nullptr || entry->bytes(scratch) != call.args[2]) return call.reply.integer(0);
  delete_and_reply(call);
}

using namespace command;  // flags

// Without a condition DELEX does not look at the value.
uint16_t delex_key_flags(std::span<const std::string_view> args) {
  return static_cast<uint16_t>((args.size() > 2 ? kKeyRW : kKeyRM) | kKeyDelete);
}

constexpr CommandRow kConditionalDeleteRows[] = {
    {{.name = "delex",
      .arity = -2,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete | kKeyVariableFlags},
      .categories = kString,
      .group = "string",
      .since = "8.4.0",
      .flags_of = delex_key_flags},
     delex},
    {{.name = "delifeq",
      .arity = 3,
      .flags = kWrite | kFast | kRecent,
      .keys = {1, 1, 1, kKeyRM | kKeyDelete},
      .categories = kString,
      .group = "string",
      .since = "9.0.0"},
     delifeq},
    {{.name = "digest",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kString,
      .group = "string",
      .since = "8.4.0"},
     digest},
};

constexpr std::string_view kConditionalDeleteReference = R"(
delex key [condition=(IFEQ ifeq-value | IFNE ifne-value | IFDEQ ifdeq-digest | IFDNE ifdne-digest)]
  Deletes a key, optionally only if its string value or digest matches, or does not match, the given one
  O(1), with a digest O(N), N the bytes of the string
delifeq key value
  Deletes a string if it is equal to the given one
digest key
  Returns the XXH3 digest of a string, for use with IFDEQ and IFDNE
  O(N), N the bytes of the string
)";

}  // namespace

void add_conditional_delete_commands(CommandTable& table) {
  table.add(kConditionalDeleteRows, kConditionalDeleteReference);
}

}  // namespace holdfast::node
