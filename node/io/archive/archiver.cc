#include "node/io/archive/archiver.h"

#include <unistd.h>

#include <array>
#include <set>
#include <utility>

#include "common/base/first_error.h"
#include "common/base/random.h"
#include "common/base/text.h"
#include "common/log/log.h"
#include "common/metrics/metric_set.h"

namespace holdfast::node {

namespace {

constexpr Millis kArchiverTick{50};
constexpr Millis kSurveyWhileFollowing{500}, kSurveyWhileSearching{100};
constexpr Seconds kQuietSearch{10};  // Failovers and starts end within this time, and need no warning.
constexpr Seconds kTimeToStop{10};
constexpr archive::Second kFarBehind = 30, kCaughtUp = 5;

// Identifies a group that has no ID, such as one of Redis servers, by what the config file says about it.
std::string owner_from(const ArchiveOptions& options) {
  std::set<std::string> addresses;
  std::array<char, 256> this_host{};
  ::gethostname(this_host.data(), this_host.size() - 1);
  for (const Endpoint& server : options.nodes.empty() ? options.sentinels : options.nodes) {
    const bool local = server.host == "localhost" || server.host == "::1" || server.host.starts_with("127.");
    addresses.insert(fmt::format("{} {}\n", local ? this_host.data() : server.host, server.port));
  }
  archive::Checksum digest;
  for (const std::string& address : addresses) digest.add(address);
  return fmt::format("{:016x}", digest.value());
}

std::string address_of(const SourceLink& link) { return fmt::format("{}:{}", link.node().host, link.node().port); }

}  // namespace

Archiver::Archiver(boost::asio::io_context& io, const Clock& clock, FileSystem& fs, const ArchiveOptions& options,
                   ArchiveLogins& logins, net::Encryption& encryption)
    : io_(io),
      clock_(clock),
      options_(options),
      logins_(logins),
      encryption_(encryption),
      spool_directory_(join_path(options.dir, "spool")),
      owner_without_id_(owner_from(options)),
      uploader_(clock, {{options.to, options.rclone_config}, spool_directory_, options.keep_days, owner_without_id_}),
      spool_(fs, spool_directory_, [this](const SpooledFile& file) { uploader_.add(file); }),
      recorder_(spool_, {}),
      chooser_(!options.nodes.empty()),
      survey_(io, clock, options, logins, options.tls.replication ? &encryption : nullptr, chooser_,
              [this](const HistoryPosition& reported) { recorder_.observe(reported, second()); }),
      timer_(io),
      followed_(clock.now()) {}

Result<> Archiver::start() {
  http::ServerOptions settings{.binds = {}, .port = options_.http_port, .passwords = logins_.for_http()};
  for (const std::string_view address : split(options_.http_bind, ' ')) {
    if (!address.empty()) settings.binds.emplace_back(address);
  }
  if (options_.http_tls) settings.encryption = &encryption_;
  auto http = http::Server::start(std::move(settings));
  if (!http) return fail("Failed listening on the HTTP port {}: {}", options_.http_port, http.error().text);
  http_ = *std::move(http);
  auto started = first_error(spool_.open(), [&] { return uploader_.start(spool_.recording()); });
  if (started) tick();
  return started;
}

void Archiver::stop() {
  if (stop_by_) return;
  stop_by_ = clock_.now() + kTimeToStop;
  if (stream_link_ == nullptr) return;
  stream_link_->drain();
  leave("the archiver is shutting down");
}

void Archiver::tick() {
  const Uploader::Status uploads = uploader_.status();
  timer_.start(kArchiverTick, [this] { tick(); });
  if (stop_by_) {
    survey_.poll(kSurveyWhileSearching, uploads.newest);
    if (uploads.waiting_files > 0 && clock_.now() < *stop_by_) return;
    if (uploads.waiting_files > 0)
      log::warning("{} files stay in the spool until the next start.", uploads.waiting_files);
    return io_.stop();
  }
  if (stream_link_ != nullptr) watch_stream(uploads);
  if (stream_link_ != nullptr) watch_base(uploads);
  if (stream_link_ == nullptr) find_source(uploads);
  const bool searching = stream_link_ == nullptr && clock_.now() - followed_ < archive::kLongestAbsence * Seconds(1);
  survey_.poll(searching ? kSurveyWhileSearching : kSurveyWhileFollowing, uploads.newest);
  if (clock_.now() >= next_second_) every_second(uploads);
}

void Archiver::every_second(const Uploader::Status& uploads) {
  next_second_ = clock_.now() + Seconds(1);
  logins_.reread();
  for (SourceLink* link : {stream_link_.get(), base_link_.get()}) {
    if (link != nullptr) link->keep_alive(chooser_.may_acknowledge(link->node()));
  }
  if (uploader_.take_loss()) {
    log::warning("{} cannot deliver files that the newest seconds need, so the archiver fetches another base.",
                 options_.to);
    recorder_.forget_base();
  }
  const bool behind = recorder_.lag(second()) >= (behind_ ? kCaughtUp : kFarBehind);
  if (behind && !behind_)
    log::warning(
        "The archiver is {} seconds behind the group, because its link, CPU or disk is too slow for the writes.",
        recorder_.lag(second()));
  behind_ = behind;
  if (options_.http_port != 0) publish_metrics(uploads);
}

void Archiver::watch_stream(const Uploader::Status& uploads) {
  if (stream_link_->ended()) return leave(stream_link_->ended()->text);
  if (stream_link_->phase() != SourceLink::Phase::stream) return;
  followed_ = clock_.now();
  if (auto ticked = recorder_.tick(second()); !ticked) return leave(ticked.error().text);
  if (uploads.waiting_segment_bytes >= spool_limit()) return leave("the spool is full");
  if (chooser_.should_leave(stream_link_->node(), recorder_.position(second()).value(), clock_.now())) {
    leave("it is no longer the best node to follow");
  }
}

void Archiver::find_source(const Uploader::Status& uploads) {
  if (uploads.waiting_segment_bytes >= spool_limit()) {
    return warn_once(
        "The spool has reached archive-spool-limit, or half of the room on its disk. Nothing more is archived until uploads work again.");
  }
  if (recorder_.rests(second())) return;
  if (const auto choice = chooser_.choose(recorder_.position(second()), clock_.now())) {
    if (choice->continues || uploads.waiting_bytes < spool_limit()) return follow(*choice);
    warn_once("The spool has no room for a full sync. Nothing more is archived until uploads work again.");
  } else if (clock_.now() >= std::max(followed_ + kQuietSearch, next_search_warning_) &&
             !chooser_.has_candidate(clock_.now())) {
    next_search_warning_ = clock_.now() + kQuietSearch;
    warn_once(fmt::format("There is no node to follow, so nothing is being archived ({}).", survey_.describe()));
  }
}

std::unique_ptr<SourceLink> Archiver::connect(const Endpoint& node, HandshakeSettings settings,
                                              SourceLink::Handlers handlers) {
  settings.login = logins_.for_nodes();
  settings.observer = true;
  handlers.full_sync_begins = [this] {
    full_sync_began_ = second();
    ++full_syncs_;
  };
  handlers.payload = [this](std::string_view bytes) { return spool_.add_to_base(bytes); };
  return std::make_unique<SourceLink>(io_, clock_, node, options_.tls.replication ? &encryption_ : nullptr, settings,
                                      std::move(handlers));
}

void Archiver::follow(const SourceChooser::Choice& choice) {
  const auto resumed = [this](const HistoryPosition& at) {
    recorder_.resume(at, second());
    last_warning_.clear();
    log::notice("Following {} from offset {} of {}.", address_of(*stream_link_), at.offset, at.id.view());
    return Result<>();
  };
  const auto synced = [this, group = choice.group](const HistoryPosition& at) {
    const archive::PeriodName period{options_.group, full_sync_began_,
                                     group ? group->str().substr(0, 16) : owner_without_id_,
                                     fmt::format("{:08x}", static_cast<uint32_t>(system_random()))};
    if (auto begun = recorder_.begin_period(period, at, second()); !begun) return begun;
    chooser_.full_sync_ended(true, clock_.now());
    last_warning_.clear();
    log::notice("Following {} after a full sync, in the new period {}.", address_of(*stream_link_), period.id);
    return Result<>();
  };
  HandshakeSettings settings;
  settings.resume = choice.resume;
  stream_link_ = connect(choice.node, std::move(settings),
                         {.resumed = resumed, .payload_ends = synced, .stream = [this](std::string_view bytes) {
                            return recorder_.feed(bytes, second());
                          }});
}

void Archiver::leave(const std::string& reason) {
  end_base_link();
  const auto link = std::move(stream_link_);
  if (link->phase() == SourceLink::Phase::payload) {
    spool_.discard_base();
    chooser_.full_sync_ended(false, clock_.now());
  }
  if (!recorder_.connected()) {
    chooser_.refused(link->node(), clock_.now());
    return warn_once(fmt::format("Cannot archive from {}: {}", address_of(*link), reason));
  }
  log::notice("The link to {} has ended: {}.", address_of(*link), reason);
  if (auto closed = recorder_.disconnect(second()); !closed) warn_once(closed.error().text);
}

void Archiver::watch_base(const Uploader::Status& uploads) {
  if (base_link_ != nullptr) {
    if (base_link_->ended()) end_base_link();
    return;
  }
  if (!recorder_.wants_base(second()) || !chooser_.may_full_sync(clock_.now())) return;
  if (uploads.waiting_bytes >= spool_limit()) return;
  HandshakeSettings settings;
  settings.payload_only = true;
  base_link_ =
      connect(stream_link_->node(), std::move(settings),
              {.payload_ends = [this](const HistoryPosition& at) { return recorder_.add_base(at, full_sync_began_); }});
}

void Archiver::end_base_link() {
  const auto link = std::move(base_link_);
  if (link == nullptr) return;
  const bool succeeded = link->phase() == SourceLink::Phase::stream;
  spool_.discard_base();
  chooser_.full_sync_ended(succeeded, clock_.now());
  if (succeeded) log::notice("Fetched a new base from {}.", address_of(*link));
  if (!succeeded && link->ended()) {
    log::warning("Cannot fetch a new base from {}: {}", address_of(*link), link->ended()->text);
  }
}

void Archiver::warn_once(std::string text) {
  if (text != last_warning_) log::warning("{}", text);
  last_warning_ = std::move(text);
}

void Archiver::publish_metrics(const Uploader::Status& uploads) {
  metrics::MetricSet set;
  set.gauge("holdfast_archive_newest_timestamp_seconds",
            "The newest second that the store has; 0 before the first upload.", static_cast<double>(uploads.newest),
            {{"master_name", options_.group}});
  set.gauge("holdfast_archive_spool_bytes", "Size of the files that wait for their upload.",
            static_cast<double>(uploads.waiting_bytes));
  set.gauge("holdfast_archive_following", "Whether the archiver receives the replication stream.",
            recorder_.connected() ? 1 : 0);
  set.counter("holdfast_archive_upload_failures_total", "Failed attempts to upload.",
              static_cast<double>(uploads.failures));
  set.counter("holdfast_archive_full_syncs_total", "Full syncs that the archiver has begun.",
              static_cast<double>(full_syncs_));
  auto snapshot = std::make_shared<http::Snapshot>();
  snapshot->add("/metrics", http::Response{.content_type = std::string(metrics::kContentType), .body = set.text()});
  snapshot->add_health_check("/health", [](const http::Request& request) {
    if (request.snapshot_age > Seconds(60)) return http::error_response(503, "The archiver has stalled");
    return http::Response{.body = "{\"status\":\"ok\"}\n"};
  });
  http_->set_passwords(logins_.for_http());
  http_->publish(std::move(snapshot));
}

}  // namespace holdfast::node
