#include "common/server/certificate_logins.h"

#include <algorithm>
#include <utility>

#include "common/access/password.h"
#include "common/net/peer_certificate.h"
#include "common/server/client_line.h"
#include "common/server/server.h"

namespace holdfast::server {

bool log_in_as_any(Server& server, Session& session, std::span<const std::string> users) {
  for (const std::string& name : users) {
    auto user = server.users.find(name);
    if (user == nullptr || !user->on()) continue;
    session.log_in(std::move(user), true);
    session.password_tag = access::kCertificateTag;
    return true;
  }
  return false;
}

void log_refused_certificate(Server& server, const Session& session, std::string_view user) {
  server.denials.add({.reason = "tls-cert",
                      .context = "toplevel",
                      .object = "",
                      .user = std::string(user),
                      .client = client_line(server, session),
                      .at = server.now(),
                      .updated = server.clock().wall_now()});
}

bool is_trusted_proxy(const Server& server, const Session& session) {
  const auto names_peer = [&](const std::string& name) { return session.certificate->is_for(name); };
  return session.certificate != nullptr && std::ranges::any_of(server.settings.proxy_names, names_peer);
}

void CertificateLogins::log_in(Session& session) {
  const std::vector<std::string> users = session.certificate->user_names();
  session.awaits_certificate_user = false;
  if (users.empty() || log_in_as_any(server_, session, users)) return;
  if (!server_.users.are_incomplete()) return log_refused_certificate(server_, session, users.back());
  session.awaits_certificate_user = true;
  if (waiting_.size() / 2 > server_.connections().size()) {
    std::erase_if(waiting_, [this](uint64_t id) { return server_.find(id) == nullptr; });
  }
  waiting_.push_back(session.id);
}

void CertificateLogins::retry() {
  if (waiting_.empty() || server_.users.are_incomplete()) return;
  for (const uint64_t id : std::exchange(waiting_, {})) {
    Session* session = server_.find(id);
    if (session != nullptr && session->awaits_certificate_user) log_in(*session);
  }
}

}  // namespace holdfast::server
