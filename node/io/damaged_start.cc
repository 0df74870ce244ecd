// The part of NodeServer that replaces damaged data files with a full sync. docs/operating/durability.md has the rules.
#include "common/base/member_address.h"
#include "common/log/log.h"
#include "common/server/connection.h"
#include "node/io/node_server.h"
#include "node/io/persistence/counted_source.h"
#include "node/io/role/data_search_driver.h"

namespace holdfast::node {

namespace {

// The state file has this section from before the files are set aside until the sync, so that a restart changes nothing.
constexpr std::string_view kResyncSection = "resync";

}  // namespace

Result<> NodeServer::load_dataset() {
  Result<> loaded = persistence_.load();
  if (!loaded) log::warning("{}", loaded.error().text);
  MemberFile& state = replication_.member_file();
  if (!loaded && persistence_.found_damage() && group_has_data()) {
    state.put_section(kResyncSection, "damaged\n");
    loaded = state.sync();
    if (loaded) loaded = persistence_.start_without_files();
    if (loaded) loaded = listen();
    if (!loaded) log::warning("{}", loaded.error().text);
  }
  if (io_.stopped()) return {};
  if (!loaded) return loaded;
  if (total_keys(node_.keys()) > 0) state.put_section(kResyncSection, "");  // an operator has supplied other files
  awaits_resync_ = !state.section(kResyncSection).empty();
  if (awaits_resync_) configure_parts();
  hold_former_primary();
  return {};
}

// A former primary must not resume, even after primary-recovery-timeout. With a timeout of 0, that takes a second call
// once the role is known. In strict mode it waits for the sentinels anyway.
void NodeServer::hold_former_primary() {
  if (awaits_resync_ && !options_.replicaof && !options_.replication.strict) replication_.role().await_confirmation();
}

// The node closes its ports meanwhile. If it replied LOADING, the sentinels would not replace it as the primary, and if
// it looked empty, they would not wait for its data.
bool NodeServer::group_has_data() {
  std::vector<Endpoint> listed;
  if (replication_.role().joined()) listed = parse_member_nodes(members_line(replication_.config()));
  DataSearch search(replication_.member_file().found().value_or(MemberState()), options_.replicaof, listed,
                    clock_.now());
  if (search.is_over(clock_.now())) return false;
  log::warning("Before it exits, this node checks whether a full sync can replace its damaged files.");
  server_.stop_listening();
  for (const auto& [id, connection] : server_.connections()) connection->close_now();
  const auto source = run_search(search, replication_.role().identity(), io_, clock_, replication_.config());
  if (source) {
    log::warning("{}:{} has the data, so this node sets its files aside, and serves nothing until it has synced.",
                 source->host, source->port);
  } else {
    log::warning(
        "No primary with this node's data was found, so its files stay in place. Start it again when the group has a primary, or repair the files.");
  }
  return source.has_value();
}

void NodeServer::check_resync() {
  const RoleMachine& role = replication_.role();
  if (!awaits_resync_ || !(role.link_up() || role.state() == RoleState::primary)) return;
  awaits_resync_ = false;
  replication_.member_file().put_section(kResyncSection, "");
  configure_parts();
}

}  // namespace holdfast::node
