#include <array>

#include "common/command/command_replies.h"
#include "sentinel/commands/handlers.h"
#include "sentinel/model/announced_domain.h"

namespace holdfast::sentinel {

namespace {

std::string host_for_client(const std::string& host, const Context& context) {
  return needs_addresses(context.session.name) ? host : name_in_domain(host, context.host.facts().announce_domain);
}

void write_fields(const InstanceFields& fields, Context& context) {
  resp::Writer& reply = context.reply;
  reply.map(fields.size());
  for (const auto& [name, value] : fields) {
    reply.bulk(name);
    reply.bulk(name == "ip" || name == "master-host" ? host_for_client(value, context) : value);
  }
}

void write_instances(const Result<std::vector<InstanceFields>>& instances, Context& context) {
  resp::Writer& reply = context.reply;
  if (!instances) return reply.error(instances.error().text);
  reply.array(instances->size());
  for (const InstanceFields& fields : *instances) write_fields(fields, context);
}

}  // namespace

void masters_command(Context& context) {
  const auto names = context.host.core().primary_names();
  context.reply.array(names.size());
  for (const std::string& name : names) {
    const auto fields = context.host.core().primary_fields(name, context.server.now());
    write_fields(fields.value_or(InstanceFields()), context);
  }
}

void master_command(Context& context) {
  const auto fields = context.host.core().primary_fields(context.args[2], context.server.now());
  if (!fields) return context.reply.error(fields.error().text);
  write_fields(*fields, context);
}

void replicas_command(Context& context) {
  write_instances(context.host.core().replica_fields(context.args[2], context.server.now()), context);
}

void sentinels_command(Context& context) {
  write_instances(context.host.core().sentinel_fields(context.args[2], context.server.now()), context);
}

void get_master_addr_command(Context& context) {
  const auto address = context.host.core().primary_address(context.args[2]);
  if (!address) return context.reply.null_array();
  context.reply.array(2);
  context.reply.bulk(host_for_client(address->host, context));
  context.reply.bulk_integer(address->port);
}

void check_quorum_command(Context& context) {
  const auto verdict = context.host.core().check_quorum(context.args[2]);
  if (verdict) {
    context.reply.simple(*verdict);
  } else {
    context.reply.error(verdict.error().text);
  }
}

void my_id_command(Context& context) { context.reply.bulk(context.host.core().run_id().view()); }

// The client waits, and may have left when the answer is there.
void api_command(Context& context) {
  context.session.answer_later();
  context.host.api(context.args[2], [&server = context.server, id = context.session.id](const auto& body) {
    server::Session* session = server.find(id);
    if (session == nullptr) return;
    session->answer([&](resp::Writer& reply) { body ? reply.bulk(*body) : reply.error(body.error().text); });
  });
}

// For each primary named: its name and a list of [milliseconds since, text], the primary's first, then the replicas'.
// [0, null] stands for one that has not answered yet. Unknown names are left out.
void info_cache_command(Context& context) {
  const Sentinel& core = context.host.core();
  const size_t mark = context.reply.begin_deferred();
  size_t found = 0;
  const auto write_cached = [&](const Endpoint& address) {
    context.reply.array(2);
    const CachedInfo* cached = context.host.cached_info(address);
    if (cached == nullptr) {
      context.reply.integer(0);
      context.reply.null();
      return;
    }
    context.reply.integer(count_ms(context.server.now() - cached->received));
    context.reply.bulk(cached->text);
  };
  for (const auto& name : context.args.subspan(2)) {
    const auto instances = core.instance_summaries(name);
    if (!instances) continue;
    std::vector<Endpoint> nodes;
    for (const InstanceSummary& instance : *instances) {
      if (instance.kind != "sentinel") nodes.push_back(instance.connected_to);
    }
    context.reply.bulk(name);
    context.reply.array(nodes.size());
    for (const Endpoint& address : nodes) write_cached(address);
    ++found;
  }
  context.reply.end_deferred_array(mark, 2 * found);  // no map: the reference keeps the array in RESP3
}

void pending_scripts_command(Context& context) {
  const Instant now = context.server.now();
  const auto& scripts = context.host.scripts().scripts();
  context.reply.array(scripts.size());
  for (const ScriptQueue::Script& script : scripts) {
    const bool runs = script.pid != 0;
    context.reply.map(5);
    context.reply.bulk("argv");
    context.reply.array(script.argv.size());
    for (const std::string& word : script.argv) context.reply.bulk(word);
    context.reply.bulk("flags");
    context.reply.bulk(runs ? "running" : "scheduled");
    context.reply.bulk("pid");
    context.reply.bulk_integer(script.pid);
    context.reply.bulk(runs ? "run-time" : "run-delay");
    context.reply.bulk_integer(std::max<int64_t>(0, count_ms(runs ? now - script.since : script.since - now)));
    context.reply.bulk("retry-num");
    context.reply.bulk_integer(script.tries);
  }
}

}  // namespace holdfast::sentinel
