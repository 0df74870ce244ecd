// A simulated replica's link to its primary. Like node/io/replication/primary_link.h, it performs the actions of the
// shipped PrimaryLinkMachine and reports to the CommitListener, in the same order. It checks that:
// - The node replicates only from its own group, and acknowledges only what it has applied, except during a slow read.
// - A full sync replaces a dataset only if the new one includes it, or if the node would save it as kept data.
// - The link is neither started nor stopped during a load.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/resp/request_parser.h"
#include "node/replication/primary_link_machine.h"
#include "node/replication/stream_content.h"
#include "node/replication/stream_forwarder.h"
#include "tests/simulation/kit/sockets.h"
#include "tests/simulation/node/dataset.h"

namespace holdfast::simulation {

class HoldfastNode;

class LinkToPrimary {
 public:
  LinkToPrimary(HoldfastNode& node, const node::ReplicationConfig& config, node::SourceJudge* judge)
      : node_(node), machine_(config, judge) {}

  const node::PrimaryLinkMachine& machine() const { return machine_; }
  bool uses(Connection connection) const { return connection == connection_; }

  void follow(const Endpoint& primary);
  void stop();
  bool kill();
  bool abandon_load();
  void retry_load_soon();
  void aof_synced() { acknowledge_batch(); }
  void end_turn();
  // For this long, the stream is acknowledged without being applied. A real node would also delay the sentinels' commands.
  void read_slowly(Nanos duration);
  bool has_unapplied_stream() const { return reads_slowly_ && !input_.empty(); }
  Dataset received_data() const;  // The digests and offsets of the entries that are not applied yet mean nothing.

  // Events of its connection.
  void opened();
  void received(std::string_view bytes);
  void ended();

 private:
  enum class Load : uint8_t { none, checking, replacing };
  struct Payload {
    HistoryPosition position, former;
    int stream_db = 0;
    Dataset data;
  };

  template <class Event>
  void run(Event event);
  void arm_timer();
  void perform(const node::link_action::Connect& action);
  void perform(const node::link_action::Close&);
  void perform(const node::link_action::Send& action);
  void perform(const node::link_action::Acknowledge&);
  void perform(const node::link_action::BeginSpool&);
  void perform(const node::link_action::Spool& action);
  void perform(const node::link_action::Load& action);
  void perform(const node::link_action::Resume& action);
  void perform(const node::link_action::Takeover& action);
  void perform(const node::link_action::ChangeVoterId& action);
  void perform(const Notice& notice);
  Payload parse_payload(const HistoryPosition& position) const;
  void begin_load(const Payload& payload);
  void finish_load(const Payload& payload);
  void fail_load(std::string_view reason);
  void check_replacement(const Payload& payload) const;
  bool may_change_link() const;
  void finish_read();
  void check_source() const;
  void process();
  void execute(std::string_view raw, std::span<const std::string_view> argv);
  void acknowledge_batch();
  void acknowledge_ahead();
  bool streaming() const { return machine_.state() == node::LinkState::connected; }
  std::optional<RunId> voter_id() const;

  HoldfastNode& node_;
  node::PrimaryLinkMachine machine_;
  resp::RequestParser parser_;
  node::StreamClassifier classifier_;
  node::StreamForwarder forwarder_;
  std::optional<uint64_t> queued_write_;  // of an open transaction
  Load load_ = Load::none;
  Connection connection_ = 0;
  const HoldfastNode* source_ = nullptr;  // at the other end
  uint64_t source_incarnation_ = 0;       // Its last bytes may arrive after another process has taken its address.
  std::string input_, payload_;
  std::optional<RunId> greeted_as_;
  int64_t acknowledged_ = -1;
  bool reads_slowly_ = false;
  bool asked_commit_ = false;
  uint64_t load_number_ = 0, connect_number_ = 0;  // a load or an attempt with a lower number has been cancelled
  Instant timer_at_ = Instant::max();
};

}  // namespace holdfast::simulation
