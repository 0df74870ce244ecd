#include "common/base/text.h"
#include "common/hello/hello.h"
#include "common/hello/sentinel_id.h"
#include "sentinel/commands/handlers.h"

namespace holdfast::sentinel {

// [down, leader or "*", the epoch of that vote], and with RECORD the group's record and our keeper ID. A vote, or a record that was to be saved,
// leaves only when it was.
void is_master_down_command(Context& context) {
  const auto port = parse_int64(context.args[3]);
  const auto epoch = parse_int64(context.args[4]);
  if (!port || !epoch) return context.reply.error("ERR value is not an integer or out of range");
  Ballot ballot{.asker = context.session.name, .asks_record = context.args.size() > 6};
  if (context.args.size() > 7) {
    ballot.record = parse_group_record(context.args[7]);
    if (!ballot.record) return context.reply.error("ERR Malformed record");
  }
  const bool has_no_primary = *port == 0 && context.args[2] == no_primary().host;
  const bool possible = (*port > 0 || has_no_primary) && *port <= 65535 && *epoch >= 0;
  if (possible) {
    ballot.address = {std::string(context.args[2]), static_cast<uint16_t>(*port)};
    ballot.epoch = Epoch{static_cast<uint64_t>(*epoch)};
    ballot.candidate = parse_sentinel_id(context.args[5]);  // "*", or anything else that is no id: only the state
  }
  BallotAnswer answer;  // for an address that nobody can have: not down, no vote
  if (ballot.asks_record) answer.record = "";
  if (possible) {
    auto [decided, actions] = context.host.core().ask(ballot, context.server.now());
    answer = context.host.perform(std::move(actions)) ? decided : decided.without_vote();
  }
  context.reply.array(answer.record ? 5 : 3);
  context.reply.integer(answer.down ? 1 : 0);
  context.reply.bulk(answer.leader ? answer.leader->view() : std::string_view("*"));
  context.reply.integer(static_cast<int64_t>(answer.leader_epoch.value));
  if (!answer.record) return;
  context.reply.bulk(*answer.record);
  context.reply.bulk(answer.keeper);
}

void member_command(Context& context) {
  const auto port = parse_uint64(context.args[4]);
  if (!port || *port > 65535) return context.reply.error("ERR Invalid port");
  const Endpoint caller{std::string(context.args[3]), static_cast<uint16_t>(*port)};
  auto outcome = context.host.core().member_report(context.args[2], caller, context.server.now());
  // The report has this sentinel's ID and configuration, which others must not rely on before they are on disk.
  if (!context.host.perform(std::move(outcome.actions))) return context.reply.error(kSaveFailed);
  outcome.result ? context.reply.bulk(*outcome.result) : context.reply.error(outcome.result.error().text);
}

void publish_command(Context& context) {
  if (context.args[1] != kHelloChannel) {
    return context.reply.error("ERR Only HELLO messages are accepted by Sentinel instances.");
  }
  // A save that failed is the core's business here: the peer's hello was received all the same.
  (void)context.host.perform(context.host.core().hello_published(context.args[2], context.server.now()));
  context.reply.integer(1);
}

}  // namespace holdfast::sentinel
