// A simulated replica's link to its primary. Like node/io/replication/primary_link.h, it performs the actions of the
// shipped PrimaryLinkMachine and reports to the CommitListener, in the same order.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/resp/request_parser.h"
#include "node/replication/primary_link_machine.h"
#include "node/replication/stream_content.h"
#include "tests/simulation/kit/sockets.h"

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
  void abandon_load() { ++load_number_; }
  void retry_load_soon();
  void aof_synced() { acknowledge_batch(); }
  void end_turn();
  // For this long, the stream is acknowledged without being applied. A real node would also delay the sentinels' commands.
  void read_slowly(Nanos duration);
  void finish_read();
  bool has_unapplied_stream() const { return reads_slowly_ && !input_.empty(); }

  // Events of its connection.
  void opened();
  void received(std::string_view bytes);
  void ended();

 private:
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
  void load(const HistoryPosition& position);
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
