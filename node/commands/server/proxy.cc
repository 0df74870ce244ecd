// PROXY, with which holdfast-sentinel --proxy turns a connection into a link, and the PINGs that carry records about links.
#include "common/handlers/connection_commands.h"
#include "node/engine/link_control.h"
#include "node/engine/node.h"
#include "node/engine/settings_control.h"
#include "node/engine/site_replay.h"

namespace holdfast::node {
namespace {

template <bool resume>
void open(Call& call) {
  if (call.node.links() == nullptr) return call.reply.error("NOPROTO This node accepts no proxy links");
  call.node.links()->open(call, resume);
}

template <void (LinkControl::*handler)(Call&)>
void pass_to_links(Call& call) {
  if (call.node.links() == nullptr) return call.reply.error("NOPROTO This node accepts no proxy links");
  (call.node.links()->*handler)(call);
}

void ping(Call& call) {
  if (call.origin != Origin::client && call.argc() == 2) {
    if (SiteReplay* sites = call.node.site().replay; sites != nullptr && sites->apply_record(call)) return;
    if (SettingsControl* settings = call.node.settings(); settings != nullptr && settings->apply_record(call)) return;
    if (LinkControl* links = call.node.links(); links != nullptr && links->apply_record(call)) return;
  }
  server::ping_command(call);
}

using namespace command;  // flags

constexpr CommandSpec opening(std::string_view name, int arity) {
  return {
      .name = name,
      .arity = arity,
      .flags = kNoAuth | kNoScript | kNoMulti | kLoading | kStale | kAllowBusy | kSkipMonitor | kSkipSlowlog | kFast,
      .categories = kConnection,
      .group = "connection",
      .since = "7.4.0",
      .secrets = {.first = 6}};
}

constexpr CommandRow kOpeningRows[] = {
    {{.name = "help",
      .arity = 2,
      .flags = kLoading | kStale,
      .categories = kConnection,
      .group = "connection",
      .since = "7.4.0"},
     server::adapted<Call, server::help_command>},
    {opening("open", -6), open<false>},
    {opening("read", -6), pass_to_links<&LinkControl::open_read_only>},
    {opening("resume", -7), open<true>},
    {opening("status", 2), pass_to_links<&LinkControl::report_status>},
    {opening("trunk", 3), pass_to_links<&LinkControl::open_trunk>},
    {opening("watch", 2), pass_to_links<&LinkControl::watch>},
};

constexpr CommandRow kProxyRows[] = {
    {{.name = "proxy", .arity = -2, .group = "connection", .since = "7.4.0"}, nullptr, kOpeningRows},
};

constexpr std::string_view kProxyReference = R"(
proxy
  Turns a connection into a link of Holdfast's proxy
proxy|help
  Lists the subcommands
proxy|open version origin place=(LOCAL | REMOTE) hold-time:integer [CERTIFIED users]
  Opens a link for a new client; the proxy sends it
proxy|read version origin place=(LOCAL | REMOTE) hold-time:integer [claim] [CERTIFIED users]
  Opens or resumes a read-only link, on a primary or a replica; the proxy sends it
proxy|resume version origin place=(LOCAL | REMOTE) hold-time:integer claim [CERTIFIED users]
  Opens a link for a client whose previous link was lost; the proxy sends it
proxy|status
  Reports whether the node can serve read-only links; the proxy sends it
proxy|trunk version
  Turns a connection into a trunk, which carries many links; the proxy sends it
proxy|watch
  Asks for a notice when a request of a link runs for long or crashes the node; the proxy sends it
)";

}  // namespace

void add_proxy_commands(CommandTable& table) {
  table.add(kProxyRows, kProxyReference);
  table.find("ping")->handler = ping;
}

}  // namespace holdfast::node
