#include "node/replication/replica_handshake.h"

#include <fmt/format.h>

#include <utility>

#include "common/base/assert.h"
#include "common/base/ip_address.h"
#include "common/base/text.h"
#include "common/resp/reply.h"
#include "common/resp/writer.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kValkeyFormat = "9.0.0", kRedisFormat = "7.4.0";  // for REPLCONF version
constexpr std::string_view kMemberReply = "+MEMBER ";

bool starts(std::string_view line, std::string_view prefix) { return line.substr(0, prefix.size()) == prefix; }

// Returns whether the primary says that it may be ready later.
bool must_wait(std::string_view line) { return starts(line, "-NOMASTERLINK") || starts(line, "-LOADING"); }

void add_command(std::string& out, std::initializer_list<std::string_view> argv) {
  resp::Writer(out).command(std::span(argv.begin(), argv.size()));
}

void fail_with(HandshakeStep& step, std::string text) {
  step.verdict = HandshakeStep::Verdict::failed;
  step.notices.push_back({Notice::Level::warning, std::move(text)});
}

void note(HandshakeStep& step, std::string text) { step.notices.push_back({Notice::Level::notice, std::move(text)}); }

void come_later(HandshakeStep& step, std::string_view reply) {
  step.verdict = HandshakeStep::Verdict::retry_later;
  note(step, fmt::format("The primary is not ready, so this replica will retry: {}", reply));
}

}  // namespace

HandshakeStep ReplicaHandshake::start() {
  HandshakeStep step;
  add_command(step.send, {"PING"});
  expected_.push_back(Expect::pong);
  return step;
}

HandshakeStep ReplicaHandshake::line(std::string_view line) {
  HOLDFAST_ASSERT(!expected_.empty());
  HandshakeStep step;
  if (line.empty()) return step;
  const Expect expect = expected_.front();
  if (expect == Expect::psync) {
    on_psync_reply(line, step);
    return step;
  }
  if (expect == Expect::node_id && line.front() == '$' && line != "$-1") return step;  // the ID is on the next line
  expected_.pop_front();
  const bool error = line.front() == '-';
  switch (expect) {
    case Expect::pong:
      on_pong(line, step);
      break;
    case Expect::auth:
      if (settings_.login.fails_with(error ? line.substr(1) : "")) {
        fail_with(step, fmt::format("Unable to AUTH to MASTER: {}", resp::without_arguments(line)));
      }
      break;
    case Expect::port:
      if (error) note(step, fmt::format("(Non critical) Master does not understand REPLCONF listening-port: {}", line));
      break;
    case Expect::ip:
      if (error) note(step, fmt::format("(Non critical) Master does not understand REPLCONF ip-address: {}", line));
      break;
    case Expect::capa:
      if (error) note(step, fmt::format("(Non critical) Master does not understand REPLCONF capa: {}", line));
      break;
    case Expect::member:
      if (starts(line, kMemberReply)) source_.identity = parse_identity(line.substr(kMemberReply.size()));
      if (source_.identity) source_.node = source_.identity->node;
      source_.sends_open_slots |= source_.identity.has_value();
      asks_for_backup_option_ = source_.identity && !line.contains(kReleaseField);
      // Mistaking the source for one without an identity would skip the checks.
      if (must_wait(line) || starts(line, "-BUSY")) come_later(step, line);
      break;
    case Expect::backup:
      if (starts(line, "-ERR Unrecognized REPLCONF option")) {
        fail_with(step,
                  "The primary runs a Holdfast release before 0.6.0, so this node cannot replicate from it. Run 0.6.0 "
                  "here, and upgrade the whole group to 0.6.0 first.");
      }
      if (must_wait(line) || starts(line, "-BUSY")) come_later(step, line);
      break;
    case Expect::node_id:
      source_.node = RunId::parse(line);
      if (must_wait(line) || starts(line, "-BUSY")) come_later(step, line);
      break;
    case Expect::voter:
      on_voter_reply(line, step);
      break;
    case Expect::version:
      source_.sends_open_slots = line.ends_with("option: plain-port");  // only Valkey stops there
      if (source_.sends_open_slots) dialect_.inferred = CommandDialect::valkey;
      asks_redis_version_ = settings_.resume && line.ends_with("option: version");
      break;
    case Expect::rdb_channel:
      dialect_.inferred = error ? CommandDialect::common : CommandDialect::redis_8;
      if (must_wait(line) || starts(line, "-BUSY")) come_later(step, line);
      break;
    case Expect::psync:
      break;
  }
  if (step.verdict == HandshakeStep::Verdict::going_on && expected_.empty()) options_answered(step);
  return step;
}

void ReplicaHandshake::options_answered(HandshakeStep& step) {
  SourceJudge* judge = settings_.judge;
  if (std::exchange(asks_for_backup_option_, false)) {
    add_command(step.send, {"REPLCONF", "backup", "?"});  // 0.6.0 rejects only the argument, and changes nothing.
    expected_.push_back(Expect::backup);
  } else if (judge != nullptr && !source_.identity && judge->needs_node_id() && !std::exchange(asked_node_id_, true)) {
    add_command(step.send, {"CLUSTER", "MYID"});
    expected_.push_back(Expect::node_id);
  } else if (std::exchange(asks_redis_version_, false)) {
    add_command(step.send, {"REPLCONF", "rdb-channel", "0"});
    expected_.push_back(Expect::rdb_channel);
  } else if (judge != nullptr && settings_.greeting && !offered_vote_ && !judge->rejects_as_copy(source_)) {
    offer_vote(*settings_.greeting, step);
  } else if (judge != nullptr && !judge->accepts(source_)) {
    step.verdict = HandshakeStep::Verdict::retry_later;
  } else {
    send_psync(step);
  }
}

void ReplicaHandshake::on_pong(std::string_view line, HandshakeStep& step) {
  // A primary that requires a password, or forbids its default user to PING, is alive all the same. One that is
  // unconfirmed replies -LOADING, but still wants to hear what its replicas have. A strict-mode primary with a full
  // disk may be the only voter with the newest data, and cannot hand over until another has copied it.
  const bool needs_voters = settings_.greeting && starts(line, "-MISCONF");
  if (line.front() != '+' && !needs_voters && !starts(line, "-LOADING") && !starts(line, "-NOAUTH") &&
      !starts(line, "-NOPERM") && !starts(line, "-ERR operation not permitted")) {
    fail_with(step, fmt::format("Error reply to PING from master: '{}'", line));
    return;
  }
  note(step, "Master replied to PING, replication can continue...");
  send_options(step);
}

void ReplicaHandshake::send_options(HandshakeStep& step) {
  for (const auto& command : settings_.login.commands()) {
    const std::vector<std::string_view> words(command.begin(), command.end());
    resp::Writer(step.send).command(words);
    expected_.push_back(Expect::auth);
  }
  add_command(step.send, {"REPLCONF", "listening-port", std::to_string(settings_.listening_port)});
  expected_.push_back(Expect::port);
  if (!settings_.announce_ip.empty() && !is_unspecified_ip(settings_.announce_ip)) {
    add_command(step.send, {"REPLCONF", "ip-address", settings_.announce_ip});
    expected_.push_back(Expect::ip);
  }
  const bool in_cluster = settings_.judge != nullptr && settings_.judge->needs_node_id();
  std::string_view purpose = in_cluster ? kOpenSlotsWord : kProxyReadsWord;
  if (settings_.observer) purpose = "observer";
  std::vector<std::string_view> abilities{"REPLCONF", "capa",           "eof",  "capa",       "psync2", "capa", purpose,
                                          "capa",     kModuleTypesWord, "capa", kSettingsWord};
  if (settings_.payload_only) abilities.insert(abilities.end(), {"rdb-only", "1"});
  resp::Writer(step.send).command(abilities);
  expected_.push_back(Expect::capa);
  // A primary applies the options in order, up to the first that it does not know. Valkey stops at plain-port, and sends
  // its own format. Holdfast reads on and sends Redis's, which has the state of producers.
  const std::string plain_port = std::to_string(settings_.plain_port);
  std::vector<std::string_view> options{"REPLCONF", "version", kValkeyFormat, "plain-port",
                                        plain_port, "version", kRedisFormat};
  if (settings_.greeting && settings_.greeting->process) {
    options.emplace_back("process");
    options.push_back(settings_.greeting->process->view());
  }
  resp::Writer(step.send).command(options);
  expected_.push_back(Expect::version);
  if (settings_.judge != nullptr) {
    add_command(step.send, {"REPLCONF", "member", text_of(settings_.judge->introduce())});
    expected_.push_back(Expect::member);
  } else if (settings_.greeting) {
    offer_vote(*settings_.greeting, step);
  }
}

void ReplicaHandshake::offer_vote(const CopyGreeting& own, HandshakeStep& step) {
  offered_vote_ = true;
  add_command(step.send, {"REPLCONF", "voter", own.copy.view(), "epoch", std::to_string(own.promised)});
  expected_.push_back(Expect::voter);
}

void ReplicaHandshake::on_voter_reply(std::string_view line, HandshakeStep& step) {
  if (must_wait(line)) return come_later(step, line);
  const auto words = split(line, ' ');
  if (words[0] == "-TWIN") {
    step.verdict = HandshakeStep::Verdict::retry_later;
    step.voter_id_taken = true;
    return;
  }
  Upstream& upstream = source_.upstream.emplace();
  const auto epoch = words.size() >= 2 ? parse_uint64(words[1]) : std::nullopt;
  const auto marker_end = words.size() == 3 ? parse_int64(words[2]) : std::nullopt;
  if (words[0] == "+VOTER" && epoch && marker_end) upstream = {Upstream::Kind::primary, *epoch, *marker_end};
  if (words[0] == "+FOLLOWER" && epoch) upstream = {Upstream::Kind::replica, *epoch, 0};
  if (upstream.epoch >= settings_.greeting->promised) return;
  step.verdict = HandshakeStep::Verdict::retry_later;
  note(step,
       fmt::format(
           "Not following this server: it is in epoch {}, and this replica has promised to reject epochs below {}. "
           "Waiting for the sentinels",
           upstream.epoch, settings_.greeting->promised));
}

void ReplicaHandshake::send_psync(HandshakeStep& step) {
  if (settings_.resume) {
    const std::string offset = std::to_string(settings_.resume->offset + 1);
    note(step, fmt::format("Trying a partial resynchronization (request {}:{}).", settings_.resume->id.view(), offset));
    if (settings_.takeover) {
      note(step, "Initiating coordinated failover PSYNC request.");
      add_command(step.send, {"PSYNC", settings_.resume->id.view(), offset, "FAILOVER"});
    } else {
      add_command(step.send, {"PSYNC", settings_.resume->id.view(), offset});
    }
  } else {
    note(step, "Partial resynchronization not possible (no cached master)");
    add_command(step.send, {"PSYNC", "?", "-1"});
  }
  step.psync_sent = true;
  expected_.push_back(Expect::psync);
}

void ReplicaHandshake::on_psync_reply(std::string_view line, HandshakeStep& step) {
  auto words = split(line, ' ');
  if (words.size() > 2) dialect_.reported = DialectTimeline::parse(words.back());
  if (dialect_.reported) words.pop_back();
  step.dialect = dialect_;
  if (words[0] == "+FULLRESYNC") {
    const auto id = words.size() == 3 ? RunId::parse(words[1]) : std::nullopt;
    const auto offset = words.size() == 3 ? parse_int64(words[2]) : std::nullopt;
    if (!id || !offset || *offset < 0) {
      fail_with(step, "Master replied with wrong +FULLRESYNC syntax.");
      return;
    }
    if (settings_.judge != nullptr && !settings_.judge->accepts_full_sync({*id, *offset})) {
      step.verdict = HandshakeStep::Verdict::retry_later;
      return;
    }
    note(step, fmt::format("Full resync from master: {}:{}", id->view(), *offset));
    step.verdict = HandshakeStep::Verdict::full_resync;
    step.upstream = source_.upstream;
    step.position = {*id, *offset};
    return;
  }
  if (words[0] == "+CONTINUE") {
    if (!settings_.resume) {
      fail_with(step, "Master replied +CONTINUE to a request for a full resync");
      return;
    }
    if (words.size() >= 2) {
      step.new_id = RunId::parse(words[1]);
      if (!step.new_id) {
        fail_with(step, "Master replied with wrong +CONTINUE syntax.");
        return;
      }
    }
    note(step, "Successful partial resynchronization with master.");
    note(step, "MASTER <-> REPLICA sync: Master accepted a Partial Resynchronization.");
    step.verdict = HandshakeStep::Verdict::resumed;
    step.upstream = source_.upstream;
    return;
  }
  if (must_wait(line)) {
    note(step, fmt::format("Master is currently unable to PSYNC but should be in the future: {}", line));
    step.verdict = HandshakeStep::Verdict::retry_later;
    return;
  }
  step.psync_refused = true;
  step.answer = line;
  fail_with(step, fmt::format("Unexpected reply to PSYNC from master: {}", line.substr(0, 256)));
}

}  // namespace holdfast::node
