#include "node/settings/peer_access.h"

#include <algorithm>
#include <string_view>
#include <vector>

#include "common/access/password.h"
#include "common/hello/hello.h"

namespace holdfast::node::settings {

namespace {

using Arguments = std::vector<std::string_view>;

// The first command of each list is the one that distinguishes such a peer from an application.
std::vector<Arguments> commands_needed_by(Peer::Role role) {
  if (role == Peer::Role::replica) return {{"psync", "?", "-1"}, {"replconf"}, {"ping"}};
  return {{"slaveof", "no", "one"},    {"ping"}, {"info"}, {"multi"}, {"exec"}, {"publish", kHelloChannel, ""},
          {"subscribe", kHelloChannel}};
}

bool may_run(const access::User& user, const Arguments& arguments, const access::Catalog& catalog) {
  const access::Catalog::Command* command = catalog.find(arguments[0]);
  return command != nullptr && user.check(*command, arguments, 0).denial == access::Denial::none;
}

}  // namespace

bool may_log_in(const access::User& user, uint32_t password_tag) {
  const auto matches = [password_tag](const std::string& hash) { return access::tag_of(hash) == password_tag; };
  return user.on() &&
         (user.nopass() || password_tag == access::kCertificateTag || std::ranges::any_of(user.passwords(), matches));
}

bool locks_out(const Peer& peer, const access::User& before, const access::User* after,
               const access::Catalog& catalog) {
  const std::vector<Arguments> needed = commands_needed_by(peer.role);
  // Any client can take a sentinel's name, and must not make its user irrevocable by that.
  if (!may_run(before, needed.front(), catalog) || !may_log_in(before, peer.password_tag)) return false;
  if (after == nullptr || !may_log_in(*after, peer.password_tag)) return true;
  return std::ranges::any_of(needed, [&](const Arguments& arguments) {
    return may_run(before, arguments, catalog) && !may_run(*after, arguments, catalog);
  });
}

}  // namespace holdfast::node::settings
