// The archiver's driver: it connects the source that SourceChooser picks to the Recorder, and the Spool to the Uploader.
// Executor thread only.
#pragma once

#include <algorithm>
#include <boost/asio/io_context.hpp>
#include <memory>
#include <optional>
#include <string>

#include "common/http/server.h"
#include "common/net/timer.h"
#include "node/archive/recorder.h"
#include "node/io/archive/group_survey.h"
#include "node/io/archive/source_link.h"
#include "node/io/archive/uploader.h"

namespace holdfast::node {

class Archiver {
 public:
  Archiver(boost::asio::io_context& io, const Clock& clock, FileSystem& fs, const ArchiveOptions& options,
           ArchiveLogins& logins, net::Encryption& encryption);

  Result<> start();
  // Completes the open segment, and stops the event loop once the spool is empty, or after ten seconds.
  void stop();

 private:
  archive::Second second() const { return to_unix_ms(clock_.wall_now()) / 1000; }
  uint64_t spool_limit() const { return std::min(options_.spool_limit, spool_.room()); }
  void tick();
  void every_second(const Uploader::Status& uploads);
  void watch_stream(const Uploader::Status& uploads);
  void find_source(const Uploader::Status& uploads);
  void follow(const SourceChooser::Choice& choice);
  void leave(const std::string& reason);
  void watch_base(const Uploader::Status& uploads);
  void end_base_link();
  std::unique_ptr<SourceLink> connect(const Endpoint& node, HandshakeSettings settings, SourceLink::Handlers handlers);
  void warn_once(std::string text);
  void publish_metrics(const Uploader::Status& uploads);

  boost::asio::io_context& io_;
  const Clock& clock_;
  const ArchiveOptions& options_;
  ArchiveLogins& logins_;
  net::Encryption& encryption_;
  const std::string spool_directory_, owner_without_id_;
  Uploader uploader_;
  Spool spool_;
  Recorder recorder_;
  SourceChooser chooser_;
  GroupSurvey survey_;
  std::unique_ptr<SourceLink> stream_link_, base_link_;
  archive::Second full_sync_began_ = 0;
  uint64_t full_syncs_ = 0;
  bool behind_ = false;
  std::unique_ptr<http::Server> http_;
  net::Timer timer_;
  Instant next_second_{}, followed_{}, next_search_warning_{};
  std::optional<Instant> stop_by_;
  std::string last_warning_;
};

}  // namespace holdfast::node
