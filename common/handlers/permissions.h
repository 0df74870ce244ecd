// Applies users' permissions to the clients of a server: refuses requests, records that in ACL LOG, and disconnects
// clients after their user has changed. Executor thread only. Words: Redis's.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/server/server.h"
#include "common/session/session.h"

namespace holdfast::server {

// Returns whether this client's user has restrictions. If not, the checks below can be skipped.
inline bool restricted(const Session& session) { return session.user != nullptr && !session.user->unrestricted(); }

// Returns whether errors and ACL LOG are those of Redis 7.2 and later, which name the user and add IDs and timestamps.
inline bool details_denials(const Server& server) { return server.settings.answers_as >= 0x070200; }

// Returns why this client may not run this request, or nullopt if it may. `id` is that of the row (CommandInfo).
// Records a refusal in ACL LOG.
std::optional<std::string> refusal_by_user(Server& server, const Session& session, int id,
                                           std::span<const std::string_view> args);
// Does the same for a command that MULTI is about to queue. `db` is the database in which it would run.
std::optional<std::string> refusal_in_multi(Server& server, const Session& session, int db, int id,
                                            std::span<const std::string_view> args);
// Does the same for a queued command that EXEC is about to run.
std::optional<std::string> refusal_in_exec(Server& server, const Session& session, int id,
                                           std::span<const std::string_view> args);
// Does the same for a command that a script calls for the client, with the database that the script has selected.
std::optional<std::string> refusal_in_script(Server& server, const Session& session, int db, int id,
                                             std::span<const std::string_view> args);
// Returns whether this request may read any key besides those it names (SORT BY and GET). Requires that it may run.
bool may_read_all_keys(const Server& server, const Session& session, int id, std::span<const std::string_view> args);
void log_failed_login(Server& server, const Session& session, std::string_view command, std::string_view user);

// Disconnects clients of users that no longer exist, or that a file defines anew. `me` gets its reply first.
void drop_clients_of_removed(Server& server, Session& me);
// Disconnects clients with a subscription that their user may no longer have.
void follow_changed_user(Server& server, Session& me, const access::User& user);

}  // namespace holdfast::server
