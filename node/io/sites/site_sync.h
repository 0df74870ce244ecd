// Carries out site syncs: sends snapshots to the sites that ask for this site's data, and installs one from a peer.
// SiteEnvironment's functions for snapshots delegate to it. Executor thread only.
#pragma once

#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <string_view>

#include "common/base/result.h"
#include "node/sites/site_environment.h"

namespace holdfast {
class FileSystem;
}  // namespace holdfast

namespace holdfast::node {

class Node;
class PersistenceDriver;
class SnapshotRunner;
struct NodeOptions;

class SiteSync {
 public:
  // All of these must outlive the object, whose constructor does not use them.
  struct Environment {
    boost::asio::io_context& io;
    FileSystem& files;
    const NodeOptions& options;
    Node& node;
    PersistenceDriver& persistence;
    SnapshotRunner& snapshots;
    sites::SiteEnvironment& links;  // for send() and has_room()
    // Asks for a call of poll() soon.
    std::function<void()> wake;
    // Reports that the snapshot for a peer has been taken. Only poll() calls it.
    std::function<void()> snapshot_taken;
    // Reports that a transfer has failed, so that its site link must close. Only poll() calls it.
    std::function<void(sites::ConnectionId, std::string_view reason)> failed;
    // Reports that installing() has become false, and whether the dataset is now the peer's. Only poll() calls it.
    std::function<void(const Result<>&)> installed;
  };

  explicit SiteSync(Environment environment);
  ~SiteSync();

  void send_snapshot(sites::ConnectionId connection);
  void receive_snapshot(sites::ConnectionId connection, std::string_view piece, bool last);
  // Abandons an incomplete transfer on this connection, if there is one.
  void closed(sites::ConnectionId connection);
  // Call it outside transactions: after wake(), when a connection has room again, and at least every 100 ms while there
  // is a machine or installing() is true.
  void poll();
  // Returns whether the last piece of a snapshot has arrived and no new machine may start yet.
  bool installing() const;

 private:
  class Donation;
  class Reception;

  const Environment env_;
  std::list<std::shared_ptr<Donation>> donations_;
  std::unique_ptr<Reception> reception_;
  int failures_ = 0;  // consecutive installations that have failed
};

}  // namespace holdfast::node
