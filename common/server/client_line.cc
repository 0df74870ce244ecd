#include "common/server/client_line.h"

#include <fmt/format.h>

#include "common/session/client_tracking.h"
#include "common/session/session_link.h"

namespace holdfast::server {

std::string client_flags(Server& server, const Session& session) {
  std::string flags;
  if (session.type == ClientType::replica) flags += session.monitor ? 'O' : 'S';
  if (session.type == ClientType::primary) flags += 'M';
  if (session.type == ClientType::site) flags += 's';
  if (session.monitor && session.type != ClientType::replica) flags += 'O';
  if (session.subscribed()) flags += 'P';
  flags += server.handler().client_flags(session);
  if (session.blocked) flags += 'b';
  if (session.closing) flags += 'c';
  if (session.from_unix_socket()) flags += 'U';
  if (session.no_evict) flags += 'e';
  if (session.no_touch) flags += 'T';
  if (const ClientTracking* tracking = session.tracking.get()) {
    flags += 't';
    if (tracking->redirect_broken) flags += 'R';
    if (tracking->mode == ClientTracking::Mode::broadcast) flags += 'B';
  }
  return flags.empty() ? "N" : flags;
}

std::string client_line(Server& server, const Session& session) {
  const size_t query = session.input_bytes(), query_free = session.input_free_bytes(), output = session.output_bytes();
  const Instant now = server.now();
  const auto seconds = [&](Instant since) { return std::chrono::duration_cast<Seconds>(now - since).count(); };
  return fmt::format(
      "id={} addr={} laddr={} fd={} name={} age={} idle={} flags={} db={} sub={} psub={} ssub={} multi={} qbuf={} "
      "qbuf-free={} argv-mem=0 multi-mem={} rbs={} rbp={} obl={} oll={} omem={} tot-mem={} events={} cmd={} user={} "
      "redir={} resp={} lib-name={} lib-ver={} watch={} tot-net-in={} tot-net-out={} tot-cmds={} capa={}{}",
      session.client_id, session.remote_address(), session.local_address(), session.file_descriptor(), session.name,
      seconds(session.created), seconds(session.last_interaction), client_flags(server, session), session.db,
      session.channels.size(), session.patterns.size(), session.shard_channels.size(),
      server.handler().queued_commands(session), query, query_free,
      session.data == nullptr ? 0 : session.data->queued_bytes(), session.reply_buffer_bytes(),
      session.reply_buffer_peak(), session.reply_buffer_used(), session.output_blocks(), output, session.memory_bytes(),
      output > 0 ? "rw" : "r", session.last_command.empty() ? "NULL" : session.last_command, session.user_name(),
      session.tracking == nullptr ? -1 : static_cast<int64_t>(session.tracking->redirect), session.protocol(),
      session.library_name, session.library_version, server.handler().watched_keys(session), session.received_bytes,
      session.sent_bytes, session.handled_requests, session.takes_redirects ? "r" : "",
      session.link == nullptr ? "" : fmt::format(" origin={}", session.link->origin()));
}

}  // namespace holdfast::server
