#include "node/engine/statistics.h"

#include "common/server/client_address.h"
#include "node/engine/hot_keys.h"
#include "node/engine/node.h"
#include "node/engine/process_control.h"

namespace holdfast::node {

void RateMeter::sample(Instant now, uint64_t counter) {
  if (started_ && now > last_) {
    const double seconds = std::chrono::duration<double>(now - last_).count();
    // A reset makes the counter fall: that sample is skipped.
    const double grown = counter >= last_counter_ ? static_cast<double>(counter - last_counter_) : 0;
    rates_[next_] = grown / seconds;
    next_ = (next_ + 1) % kSamples;
  }
  started_ = true;
  last_ = now;
  last_counter_ = counter;
}

double RateMeter::per_second() const {
  double sum = 0;
  for (const double rate : rates_) sum += rate;
  return sum / kSamples;
}

Statistics::Statistics(Node& node) : node_(node), hot_keys_(std::make_unique<HotKeys>(node)) { update_threshold(); }

Statistics::~Statistics() = default;

void Statistics::update_threshold() { inspected_reply_bytes_ = hot_keys_->on() ? 0 : node_.config().large_reply_bytes; }

void Statistics::executed(const Call& call, command::CommandInfo& command, Nanos taken, size_t reply_begin) {
  const NodeConfig& config = node_.config();
  const auto micros = std::chrono::duration_cast<Micros>(taken);
  counters.count(command, micros);
  if (config.latency_tracking) latency.add_command(command.id, taken);
  if (call.error_counted) {
    ++command.stats.failed;
  } else if (call.origin == Origin::client) {
    using ErrorOf = NodeStats::ErrorOf;
    counters.count_failure(command, call.reply.buffer(), reply_begin,
                           call.ran_script ? ErrorOf::script : ErrorOf::server);
  }
  if (config.slowlog_slower_than_us >= 0 && micros.count() >= config.slowlog_slower_than_us &&
      !command.spec->has(command::kSkipSlowlog)) {
    slowlog.add(call.args_without_secrets(), node_.process().unix_micros() / 1'000'000, micros.count(),
                server::client_address(call.session), call.session.name, config.slowlog_max_length);
  }
  const size_t reply_bytes = call.reply.bytes_since(reply_begin);
  if (call.session.request_bytes >= config.large_request_bytes || reply_bytes >= inspected_reply_bytes_) [[unlikely]]
    inspect(call, taken, reply_bytes);
  if (config.latency_threshold_ms > 0) {
    note_latency(command.spec->has(command::kFast) ? "fast-command" : "command", taken);
  }
}

[[gnu::noinline]] void Statistics::inspect(const Call& call, Nanos taken, size_t reply_bytes) {
  note_large(call, reply_bytes);
  if (hot_keys_->on()) hot_keys_->record(call, taken, reply_bytes);
}

void Statistics::note_large(const Call& call, size_t reply_bytes) {
  if (call.command.spec->has(command::kSkipSlowlog)) return;
  const NodeConfig& config = node_.config();
  const auto add = [&](CommandLog& log, size_t bytes, size_t most) {
    log.add(call.args_without_secrets(), node_.process().unix_micros() / 1'000'000, static_cast<int64_t>(bytes),
            server::client_address(call.session), call.session.name, most);
  };
  // The commands of a transaction or a script are no requests of their own.
  if (!call.in_exec && call.session.request_bytes >= config.large_request_bytes) {
    add(large_requests, call.session.request_bytes, config.large_requests_kept);
  }
  if (reply_bytes >= config.large_reply_bytes) add(large_replies, reply_bytes, config.large_replies_kept);
}

void Statistics::note_latency(std::string_view event, Nanos taken) {
  const int64_t milliseconds = count_ms(taken);
  const int64_t threshold = node_.config().latency_threshold_ms;
  if (threshold <= 0 || milliseconds < threshold) return;
  latency.add_event(event, node_.process().unix_micros() / 1'000'000, milliseconds);
}

void Statistics::sample_rates(Instant now) {
  const server::ServerStats& server = node_.server().stats;
  const ReplicationStats replication = node_.replication().stats();
  counters.note_used_memory(node_.process().used_memory());
  counters.commands.sample(now, counters.commands_processed);
  counters.input.sample(now, server.input_bytes);
  counters.output.sample(now, server.output_bytes);
  counters.replication_input.sample(now, replication.net_repl_input_bytes);
  counters.replication_output.sample(now, replication.net_repl_output_bytes);
}

void Statistics::reset() {
  latency.reset_commands();
  const uint64_t peak = counters.peak_allocated_bytes;
  counters = {};
  counters.peak_allocated_bytes = peak;
}

}  // namespace holdfast::node
