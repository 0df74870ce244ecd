// Asks the sentinels for the group's nodes, and the nodes for their state, and passes the replies to a SourceChooser. It
// also reports the newest archived second to the nodes, which show it in INFO. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/archive/file_names.h"
#include "common/net/resp_link.h"
#include "node/archive/source_chooser.h"
#include "node/io/archive/archive_logins.h"

namespace holdfast::node {

class GroupSurvey final : private net::RespLink::Handler {
 public:
  using OnOffset = std::function<void(const HistoryPosition& reported)>;

  GroupSurvey(boost::asio::io_context& io, const Clock& clock, const ArchiveOptions& options,
              const ArchiveLogins& logins, net::Encryption* encryption, SourceChooser& chooser, OnOffset on_offset);
  ~GroupSurvey() override;
  GroupSurvey(const GroupSurvey&) = delete;
  GroupSurvey& operator=(const GroupSurvey&) = delete;

  // Asks each server whose last reply is older than `interval`.
  void poll(Millis interval, archive::Second archived);
  // Returns what is known about each server, for the server log.
  std::string describe() const;

 private:
  enum class Kind : uint8_t { sentinel, node };
  using Key = std::pair<Kind, Endpoint>;
  struct Peer {
    std::shared_ptr<net::RespLink> link{};
    Instant asked{};
    bool waiting = false, takes_reports = false;
    std::string state = "no reply yet", login_error{};
  };
  struct View {  // of one sentinel
    uint64_t epoch = 0;
    std::vector<Endpoint> nodes{};  // the primary first
    Instant heard{};
  };

  void connect(const Key& key, Peer& peer);
  void ask(const Key& key, Peer& peer, archive::Second archived);
  void take_view(const Endpoint& sentinel, Peer& peer, std::span<const resp::Reply> replies);
  void take_info(const Endpoint& node, Peer& peer, const resp::Reply& reply);
  void adopt_newest_view();
  void drop(const Key& key, Peer& peer, std::string reason);

  void on_link_up(net::RespLink& /*link*/, const std::string& /*local_address*/) override {}
  void on_link_down(net::RespLink& link, const Error& error) override;
  void on_link_push(net::RespLink& /*link*/, const resp::Reply& /*message*/) override {}

  boost::asio::io_context& io_;
  const Clock& clock_;
  const ArchiveOptions& options_;
  const ArchiveLogins& logins_;
  net::Encryption* const encryption_;
  SourceChooser& chooser_;
  const OnOffset on_offset_;
  std::map<Key, Peer> peers_;
  std::map<Endpoint, View> views_;
};

}  // namespace holdfast::node
