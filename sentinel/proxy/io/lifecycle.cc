#include "sentinel/proxy/io/lifecycle.h"

#include <sys/socket.h>

#include <csignal>

#include "common/link/trunk_end.h"
#include "common/log/log.h"
#include "common/process/process.h"
#include "sentinel/proxy/takeover/reload_command.h"

namespace holdfast::sentinel::proxy {

namespace {

constexpr Millis kReloadPoll{2};
constexpr Seconds kTimeToPrepare{10};
constexpr Seconds kTimeToSettle{1};
constexpr Seconds kTimeToRespond{2};  // clients wait meanwhile
constexpr std::string_view kStopping = "this process is shutting down";

void report_failed_reload(Request request, std::string_view reason) {
  const std::string text = fmt::format("The reload failed, and has changed nothing: {}", reason);
  log::warning("{}", text);
  report_reload(request, ReloadStatus::failed, text);
}

}  // namespace

Lifecycle::Lifecycle(boost::asio::io_context& io, const Clock& clock, ProxyServer& server, Settings settings)
    : clock_(clock),
      server_(server),
      settings_(std::move(settings)),
      signals_(io, settings_.signals),
      lifeline_(io),
      timer_(io) {
  watch(signals_);
  if (settings_.lifeline < 0) return;
  lifeline_.assign(settings_.lifeline);
  watch(lifeline_);
}

Lifecycle::~Lifecycle() {
  signals_.release();
  lifeline_.release();
}

void Lifecycle::watch(Source& source) {
  source.async_wait(Source::wait_read, [this, &source](boost::system::error_code error) {
    if (error || (replaced_ && &source == &lifeline_)) return;  // The anchor's requests are for the new process.
    while (const auto request = take_request(source.native_handle())) {
      if (anchor_) {
        anchor_->forward(*request);
      } else if (*request == Request::stop) {
        return stop();
      } else {
        reload(*request);
      }
    }
    watch(source);
  });
}

void Lifecycle::stop() {
  if (std::exchange(stopping_, true)) return;
  if (reload_) cancel(kStopping);
  log::warning("Shutting down. Each client is disconnected once it has received its outstanding replies.");
  server_.shut_down();
}

void Lifecycle::reload(Request request) {
  report_reload(request, ReloadStatus::started);
  if (const auto launched = launch(request); !launched) return report_failed_reload(request, launched.error().text);
  log::notice("Reloading. Started {} as process {}.", settings_.launcher.path(), reload_->pid);
  wait_until_prepared();
}

Result<> Lifecycle::launch(Request request) {
  if (stopping_) return fail("{}", kStopping);
  if (reload_) return fail("another reload is in progress");
  if (settings_.config_from_stdin) return fail("the configuration came from standard input, and cannot be read again");
  const bool anchored = settings_.offer.supervision == Supervision::anchor;
  const bool becomes_anchor = anchored && settings_.lifeline < 0;
  auto ends = make_socket_pair(SOCK_STREAM);
  auto lifeline = becomes_anchor ? make_socket_pair(SOCK_SEQPACKET) : Result<SocketPair>();
  if (!ends || !lifeline) return std::unexpected((ends ? lifeline : ends).error());
  if (becomes_anchor) Anchor::adopt_descendants();

  std::vector<int> sockets = server_.listening_sockets();
  if (anchored) sockets.push_back(becomes_anchor ? lifeline->second.get() : settings_.lifeline);
  server_.add_connectivity(settings_.offer);
  Fields offer;
  settings_.offer.describe(offer);
  Channel channel(std::move(ends->first), kTimeToRespond);
  if (auto sent = channel.send("offer", offer.take_text(), sockets); !sent) return sent;
  const auto pid = settings_.launcher.launch(ends->second.get());
  if (!pid) return std::unexpected(pid.error());
  reload_ = Reload{request, *pid, std::move(channel), std::move(lifeline->first), clock_.now()};
  return {};
}

// Clients are served as usual while the new process reads its configuration and opens its ports.
void Lifecycle::wait_until_prepared() {
  if (!reload_->channel.has_input()) {
    if (clock_.now() - reload_->began < kTimeToPrepare)
      return timer_.start(kReloadPoll, [this] { wait_until_prepared(); });
    return cancel(fmt::format("the new process did not start within {} s", kTimeToPrepare.count()));
  }
  const auto prepared = reload_->channel.receive("prepared");
  if (!prepared) return cancel(prepared.error().text);
  Abilities abilities;
  Fields fields(prepared->body);
  abilities.describe(fields);
  if (abilities.trunk_version != link::kTrunkVersion)
    return cancel("the new program cannot take over this release's trunks. Restart the proxy to run it");
  timer_.start(Nanos(0), [this] { wait_until_settled(clock_.now() + kTimeToSettle); });
}

void Lifecycle::wait_until_settled(Instant deadline) {
  if (!server_.settle_unpassable_links() && clock_.now() < deadline) {
    return timer_.start(kReloadPoll, [this, deadline] { wait_until_settled(deadline); });
  }
  const auto passed = transfer();
  passed ? finish(*passed) : cancel(passed.error().text);
}

// The event loop does not run in between, so the state that was sent is still current at the commit.
Result<size_t> Lifecycle::transfer() {
  Channel& channel = reload_->channel;
  const auto passed = server_.send_state(channel);
  if (!passed) return passed;
  if (const auto restored = channel.receive("restored"); !restored) return std::unexpected(restored.error());
  if (stop_was_signalled()) return fail("{}", kStopping);
  if (const auto sent = channel.send("commit"); !sent) return std::unexpected(sent.error());
  return passed;
}

void Lifecycle::finish(size_t passed) {
  Reload done = *std::exchange(reload_, std::nullopt);
  stopping_ = replaced_ = true;
  if (settings_.offer.supervision == Supervision::systemd)
    process::notify_systemd(fmt::format("MAINPID={}\n", done.pid));
  if (done.anchor_end.is_open()) anchor_.emplace(std::move(done.anchor_end));
  const size_t remaining = server_.retire();
  const auto serving = done.channel.receive("serving");  // by then, it has written the pid file
  const std::string text =
      serving ? fmt::format("Process {} has taken over. Clients passed: {}. Clients left to drain: {}.", done.pid,
                            passed, remaining)
              : fmt::format("Process {} has taken over, but may not be serving: {}", done.pid, serving.error().text);
  log::warning("{}", text);
  report_reload(done.request, serving ? ReloadStatus::succeeded : ReloadStatus::failed, text);
}

void Lifecycle::cancel(std::string_view reason) {
  const Reload failed = *std::exchange(reload_, std::nullopt);
  // A process that hangs would keep its copies of the sockets open. If it has exited, its PID may belong to another one.
  if (!failed.channel.peer_has_closed()) ::kill(failed.pid, SIGKILL);
  timer_.stop();
  server_.resume_input();
  report_failed_reload(failed.request, reason);
}

}  // namespace holdfast::sentinel::proxy
