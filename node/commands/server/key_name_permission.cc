#include "node/commands/server/key_name_permission.h"

#include <fmt/format.h>

#include <array>

#include "common/access/catalog.h"
#include "common/access/users.h"
#include "common/handlers/permissions.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

constexpr std::array<std::string_view, 2> kScanRequest = {"scan", "0"};

}  // namespace

bool check_may_see_names(Call& call, std::string_view command) {
  const access::Catalog::Command* scan = call.server.users.catalog().find("scan");
  if (scan == nullptr || call.node.look_up(kScanRequest) == nullptr) {
    call.reply.error(
        fmt::format("ERR {} shows the names of keys, so it is disabled when SCAN is renamed or disabled", command));
    return false;
  }
  const auto refusal = server::refusal_by_user(call.server, call.session, scan->id, kScanRequest);
  if (refusal) call.reply.error(*refusal);
  return !refusal;
}

MemoryAnalyses::MayScan databases_with_visible_names(const Call& call) {
  return [user = call.session.user, scan = call.server.users.catalog().find("scan")](int db) {
    return scan != nullptr && (user == nullptr || user->check(*scan, kScanRequest, db).denial == access::Denial::none);
  };
}

}  // namespace holdfast::node
