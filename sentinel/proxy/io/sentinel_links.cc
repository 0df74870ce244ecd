#include "sentinel/proxy/io/sentinel_links.h"

#include <algorithm>
#include <utility>

#include "common/access/login.h"
#include "common/base/text.h"
#include "common/log/log.h"
#include "common/net/resolver.h"
#include "sentinel/model/announced_domain.h"

namespace holdfast::sentinel::proxy {

namespace {

using Command = net::RespLink::Command;
using resp::Reply;

constexpr Seconds kPeriod{1};
constexpr Seconds kPatience{3};                // for a connection and for an answer
constexpr Millis kDefaultBusyTimeout{15'000};  // sentinels report the option only if it is set
constexpr Seconds kFailoverTime{10};
constexpr size_t kMaxLoggedProblems = 16;
constexpr resp::ReplyLimits kLimits{.max_bulk = 64 * 1024, .max_items = 64 * 1024};

std::optional<Millis> duration_field(const Reply& fields, std::string_view name) {
  const auto number = parse_int64(fields.field(name));
  return number ? std::optional(Millis(std::clamp<int64_t>(*number, 0, INT32_MAX))) : std::nullopt;
}

}  // namespace

SentinelLinks::SentinelLinks(boost::asio::io_context& io, const Clock& clock, const ProxyOptions& options,
                             const ProxyPasswords& passwords, net::Encryption* encryption,
                             std::function<void()> primary_changed, ReplicasListed replicas_listed)
    : io_(io),
      clock_(clock),
      options_(options),
      passwords_(passwords),
      encryption_(encryption),
      primary_changed_(std::move(primary_changed)),
      replicas_listed_(std::move(replicas_listed)),
      locator_(options.sentinels),
      timer_(io) {}

SentinelLinks::~SentinelLinks() {
  for (auto& [address, sentinel] : sentinels_) {
    if (sentinel.link != nullptr) sentinel.link->close();
  }
}

void SentinelLinks::tick() {
  const std::vector<Endpoint> wanted = locator_.sentinels();
  std::erase_if(sentinels_, [&](const auto& entry) {
    if (std::ranges::binary_search(wanted, entry.first)) return false;
    if (entry.second.link != nullptr) entry.second.link->close();
    return true;
  });
  for (const Endpoint& address : wanted) {
    Sentinel& sentinel = sentinels_[address];
    if (sentinel.asked && clock_.now() - *sentinel.asked > kPatience) disconnect(address, "it does not respond");
    if (sentinel.link == nullptr) connect(address, sentinel);
    if (!sentinel.asked) ask(address);
  }
  timer_.start(kPeriod, [this] { tick(); });
}

void SentinelLinks::connect(const Endpoint& address, Sentinel& sentinel) {
  sentinel.link = net::RespLink::open(io_,
                                      {.address = address,
                                       .source_address = options_.bind_source_addr,
                                       .connect_timeout = kPatience,
                                       .encryption = encryption_,
                                       .limits = kLimits},
                                      *this);
  access::Login login = passwords_.login_to_sentinels();
  sentinel.link->send(login.commands(), [this, address, login](std::span<const Reply> replies) mutable {
    for (const Reply& reply : replies) {
      if (login.fails_with(reply.is_error() ? reply.text : "") && reply.text.starts_with("WRONGPASS")) {
        return disconnect(address, "it rejects sentinel-user or sentinel-pass");
      }
    }
  });
  // RESP3 lets one connection carry both the questions and the announcements.
  const Command hello{"HELLO", "3", "SETNAME", std::string(kProxyClientName)};
  sentinel.link->send({&hello, 1}, [this, address](std::span<const Reply> replies) {
    if (replies[0].is_error()) return;
    const Command subscriptions[] = {{"SUBSCRIBE", "+switch-master"}, {"SUBSCRIBE", "+promoted-slave"}};
    sentinels_[address].link->send(subscriptions, nullptr);
  });
}

void SentinelLinks::on_link_push(net::RespLink& link, const Reply& message) {
  if (message.items.size() != 3 || !message.items[2].text.contains(options_.group)) return;
  Sentinel& sentinel = sentinels_[link.address()];
  sentinel.asked ? void(sentinel.ask_again = true) : ask(link.address());
}

// The leader of a failover names the promoted replica only in GET-MASTER-ADDR-BY-NAME at first. That comes after the
// epoch, so that the address is never older than the epoch.
void SentinelLinks::ask(const Endpoint& address) {
  Sentinel& sentinel = sentinels_[address];
  sentinel.asked = clock_.now();
  const Command questions[] = {{"SENTINEL", "MASTER", options_.group},
                               {"SENTINEL", "GET-MASTER-ADDR-BY-NAME", options_.group},
                               {"SENTINEL", "SENTINELS", options_.group},
                               {"SENTINEL", "MYID"},
                               {"SENTINEL", "REPLICAS", options_.group}};
  sentinel.link->send(questions, [this, address](std::span<const Reply> replies) { answered(address, replies); });
}

void SentinelLinks::answered(const Endpoint& address, std::span<const Reply> replies) {
  const Reply &group = replies[0], &primary = replies[1], &others = replies[2], &id = replies[3];
  Sentinel& sentinel = sentinels_[address];
  sentinel.asked.reset();
  if (std::exchange(sentinel.ask_again, false)) ask(address);
  if (group.is_error() || primary.is_error()) {
    // A name or a load balancer may lead to a sentinel of the right group next time.
    return disconnect(address, std::string(resp::without_arguments((group.is_error() ? group : primary).text)));
  }
  PrimaryLocator::Report report{.id = id.is_error() ? fmt::format("{}:{}", address.host, address.port) : id.text,
                                .epoch = parse_uint64(group.field("config-epoch")).value_or(0)};
  report.primary_down = group.field("flags").contains("s_down");
  if (primary.items.size() == 2) report.primary = parse_endpoint(primary.items[0].text, primary.items[1].text);
  for (const Reply& other : others.items) {
    if (const auto at = parse_endpoint(other.field("ip"), other.field("port")))
      report.others[*at] = other.field("runid");
  }
  if (!std::exchange(sentinel.problems, {}).empty())
    log::notice("The sentinel at {}:{} responds again.", address.host, address.port);
  down_after_ = duration_field(group, "down-after-milliseconds").value_or(Millis(0));
  busy_timeout_ = duration_field(group, "busy-timeout").value_or(std::max(kDefaultBusyTimeout, down_after_));
  // The report stands until the next one.
  if (const auto busy = duration_field(group, "busy-time"); busy && *busy < busy_timeout_)
    busy_at_ = clock_.now() + kPeriod;
  check_hold_time();
  if (locator_.heard(address, std::move(report), clock_.now())) primary_changed_();
  list_replicas(replies[4]);
}

void SentinelLinks::list_replicas(const Reply& replicas) {
  if (replicas.is_error() && options_.has_read_port() && !std::exchange(told_of_replicas_, true)) {
    log::warning(
        "A sentinel does not list the replicas, so the read port may use only the primary. Allow SENTINEL REPLICAS for sentinel-user: {}",
        resp::without_arguments(replicas.text));
  }
  std::vector<Endpoint> addresses;
  for (const Reply& replica : replicas.items) {
    const auto address = parse_endpoint(replica.field("ip"), replica.field("port"));
    if (address) net::Resolver(io_).prefetch(address->host);
    if (address && !replica.field("flags").contains("s_down")) addresses.push_back(*address);
  }
  replicas_listed_(addresses);
}

void SentinelLinks::disconnect(const Endpoint& address, const std::string& problem) {
  Sentinel& sentinel = sentinels_[address];
  locator_.lost(address);
  report_problem(address, problem);
  sentinel.asked.reset();
  if (const auto link = std::exchange(sentinel.link, nullptr)) link->close();
}

// Attempts to reach a lost host alternate between several errors, which would fill the server log.
void SentinelLinks::report_problem(const Endpoint& address, const std::string& problem) {
  std::set<std::string>& logged = sentinels_[address].problems;
  if (logged.size() >= kMaxLoggedProblems || !logged.insert(problem).second) return;
  log::warning("Cannot ask the sentinel at {}:{} for the primary of {}: {}", address.host, address.port, options_.group,
               problem);
}

Millis SentinelLinks::busy_patience() const {
  const Millis patience = busy_timeout_ + kFailoverTime;
  return busy_timeout_ > Millis(0) && patience > options_.hold_time ? patience : Millis(0);
}

void SentinelLinks::check_hold_time() {
  if (down_after_ < options_.hold_time || std::exchange(told_of_hold_time_, true)) return;
  log::warning(
      "The sentinels wait {} ms before they fail over, but the proxy holds clients for only {} ms, so a crash of the "
      "primary will disconnect them. Lower down-after-milliseconds, or raise proxy-hold-time.",
      down_after_.count(), options_.hold_time.count());
}

}  // namespace holdfast::sentinel::proxy
