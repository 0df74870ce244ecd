// SITE: the commands of active-active replication. node/io/sites does the work.
#include "common/handlers/connection_commands.h"
#include "node/commands/support/arguments.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/site_control.h"

namespace holdfast::node {
namespace {

// Returns null after replying with an error.
SiteControl* site_control_for(Call& call) {
  SiteControl* control = call.node.site().control;
  const bool is_client = call.origin == Origin::client && call.session.type != server::ClientType::replica;
  if (control != nullptr && is_client) return control;
  call.reply.error("ERR SITE is not available on this connection");
  return nullptr;
}

template <void (SiteControl::*handler)(server::Session&, std::string_view)>
void pass_to_sites(Call& call) {
  if (SiteControl* control = site_control_for(call)) (control->*handler)(call.session, call.args[2]);
}

void site_wait(Call& call) {
  const auto milliseconds = read_integer(call, call.args[2], "ERR timeout is not an integer or out of range");
  if (!milliseconds) return;
  if (*milliseconds < 0) return call.reply.error("ERR timeout is negative");
  SiteControl* control = site_control_for(call);
  if (control == nullptr) return;
  const Millis timeout(*milliseconds);
  control->wait(call.session,
                call.session.link == nullptr ? timeout : call.node.links()->blocks(call.session, timeout, {}));
}

using namespace command;  // flags

constexpr CommandSpec site_spec(std::string_view name, uint64_t flags, uint32_t categories = 0) {
  return {.name = name,
          .arity = 3,
          .flags = flags | kNoScript | kNoMulti | kNoAsyncLoading | kStale,
          .categories = categories,
          .group = "server",
          .since = "7.4.0"};
}

// Like PSYNC, HELLO exports all keys regardless of the user's key patterns.
constexpr CommandRow kSiteSubcommands[] = {
    {site_spec("forget", kAdmin | kMayReplicate | kRecent), pass_to_sites<&SiteControl::forget>},
    {site_spec("hello", kAdmin), pass_to_sites<&SiteControl::hello>},
    {{.name = "help", .arity = 2, .flags = kLoading | kStale, .group = "server", .since = "7.4.0"},
     server::adapted<Call, server::help_command>},
    {site_spec("join", kAdmin | kMayReplicate | kRecent), pass_to_sites<&SiteControl::join>},
    {site_spec("wait", 0, kConnection), site_wait},
};

constexpr CommandRow kSiteRows[] = {
    {{.name = "site", .arity = -2, .group = "server", .since = "7.4.0"}, nullptr, kSiteSubcommands},
};

constexpr std::string_view kSiteReference = R"(
site
  Manages active-active replication
site|forget peer
  Ends the membership of another site, without deleting any data
site|hello greeting
  Opens a site link; the primary of another site sends it
site|help
  Lists the subcommands
site|join peer
  Begins to replace the data of this site with that of a peer from which it has diverged
site|wait timeout:integer
  Waits until all other sites have the earlier writes of this site
)";

}  // namespace

void add_site_commands(CommandTable& table) { table.add(kSiteRows, kSiteReference); }

}  // namespace holdfast::node
