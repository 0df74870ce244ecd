#include "node/commands/bloom/filters.h"

#include "common/command/command_replies.h"
#include "node/commands/support/memory_check.h"

namespace holdfast::node {

bool filter_may_grow(Call& call, uint64_t present, uint64_t more) {
  const Result<> fits = check_memory(call, "the Bloom filter", more, present);
  if (!fits) call.reply.error(fits.error().text);
  return fits.has_value();
}

void reply_filter_arity_error(Call& call) { call.reply.error(command::wrong_arity_error(call.command.name)); }

}  // namespace holdfast::node
