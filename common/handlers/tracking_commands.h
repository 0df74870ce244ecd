// CLIENT TRACKING and its relatives. Sentinels have them too, as in Redis, though no key can change there.
#pragma once

#include "common/handlers/command_context.h"

namespace holdfast::server {

void client_tracking_command(CommandContext& context);
void client_trackinginfo_command(CommandContext& context);
void client_caching_command(CommandContext& context);
void client_getredir_command(CommandContext& context);

// Ends the client's tracking, if it is on.
void end_tracking(Server& server, Session& session);

}  // namespace holdfast::server
