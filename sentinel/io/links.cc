#include "sentinel/io/links.h"

#include <algorithm>
#include <cerrno>
#include <utility>

#include "common/hello/hello.h"
#include "common/log/log.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kPing = "*1\r\n$4\r\nPING\r\n";

// As the core reads replies: RESP2's types. Aggregates of RESP3 become arrays, its scalars text or integers.
Reply converted(const resp::Reply& reply) {
  switch (reply.type) {
    case resp::Reply::Type::simple:
      return Reply::status(reply.text);
    case resp::Reply::Type::error:
      return Reply::error(reply.text);
    case resp::Reply::Type::integer:
    case resp::Reply::Type::boolean:
      return Reply::number(reply.integer);
    case resp::Reply::Type::bulk:
    case resp::Reply::Type::real:
    case resp::Reply::Type::big_number:
    case resp::Reply::Type::verbatim:
      return Reply::bulk(reply.text);
    case resp::Reply::Type::null:
      return {};
    case resp::Reply::Type::array:
    case resp::Reply::Type::map:
    case resp::Reply::Type::set:
    case resp::Reply::Type::push:
      break;
  }
  std::vector<Reply> elements;
  elements.reserve(reply.items.size());
  for (const resp::Reply& item : reply.items) elements.push_back(converted(item));
  return Reply::array(std::move(elements));
}

std::string renamed(const ConnectLink& wanted, const std::string& name) {
  if (wanted.renames != nullptr) {
    if (const auto found = wanted.renames->find(name); found != wanted.renames->end()) return found->second;
  }
  return name;
}

}  // namespace

Links::Links(boost::asio::io_context& io, const Clock& clock, LinkListener& listener, Options options,
             FilePasswords passwords)
    : io_(io), resolver_(io), clock_(clock), listener_(listener), options_(std::move(options)), passwords_(passwords) {}

Links::~Links() { close_all(); }

void Links::close_all() {
  resolver_.cancel();
  for (auto& [id, open] : links_) open.link->close();
  links_.clear();
}

void Links::look_up(const std::string& name) {
  resolver_.look_up(name, [this, name](const net::Resolver::Addresses& found) {
    std::vector<std::string> addresses;
    if (found) {
      for (const auto& address : *found) addresses.push_back(address.to_string());
    } else {
      log::debug("{} does not resolve: {}", name, found.error().text);
    }
    if (options_.encryption != nullptr && !addresses.empty()) resolved_[name] = addresses;
    listener_.name_resolved(name, addresses);
  });
}

void Links::perform(const Effect& effect, bool resolve) {
  if (const auto* wanted = std::get_if<ConnectLink>(&effect)) return connect(*wanted, resolve);
  if (const auto* request = std::get_if<SendRequest>(&effect)) return send(*request);
  const auto found = links_.find(std::get<CloseLink>(effect).link);
  if (found == links_.end()) return;
  if (!found->second.up) refused_.erase(found->second.wanted.address);  // The attempt has timed out.
  found->second.link->close();
  links_.erase(found);
}

void Links::connect(const ConnectLink& wanted, bool resolve) {
  net::RespLink::Options options;
  options.address = wanted.address;
  if (!wanted.zone.empty()) options.address.host += '%' + wanted.zone;
  options.tag = wanted.link;
  options.source_address = options_.source_address;
  options.resolve = resolve;
  options.pushes = wanted.kind == LinkKind::pubsub;
  options.keepalive_seconds = options_.keepalive_seconds;
  options.encryption = options_.encryption;
  for (const auto& [name, addresses] : resolved_) {
    if (std::ranges::find(addresses, options.address.host) != addresses.end()) options.aliases.push_back(name);
  }
  Open& open = links_[wanted.link] = {this, net::RespLink::open(io_, std::move(options), *this), wanted};
  greet(open);
}

// Each command by itself: who refuses the first one may close the connection without an answer to the others.
void Links::greet(Open& open) {
  const ConnectLink& wanted = open.wanted;
  open.login = {wanted.auth_user, wanted.auth_pass, wanted.to_sentinel ? passwords_.of_sentinels : passwords_.of_nodes};
  auto commands = open.login.commands(renamed(wanted, "AUTH"));
  const size_t logins = commands.size();
  commands.push_back({renamed(wanted, "CLIENT"), "SETNAME", wanted.client_name});
  if (wanted.kind == LinkKind::pubsub) commands.push_back({renamed(wanted, "SUBSCRIBE"), std::string(kHelloChannel)});
  for (size_t i = 0; i < commands.size(); ++i) {
    const bool of_login = i < logins, last = i + 1 == commands.size();
    open.link->send({&commands[i], 1}, [&open, of_login, last](std::span<const resp::Reply> replies) {
      open.owner->greeted(open, replies[0], of_login, last);
    });
  }
}

// Pubsub and pulse links need no retry, because they are replaced when their first request is denied.
void Links::retry_logins() {
  for (const LinkId id : std::exchange(wrong_passwords_, {})) {
    const auto found = links_.find(id);
    if (found == links_.end() || found->second.wanted.kind != LinkKind::command) continue;
    found->second.refused = false;
    greet(found->second);
  }
}

void Links::send(const SendRequest& request) {
  const auto found = links_.find(request.link);
  if (found == links_.end()) return;
  // The callbacks are small enough to be kept without an allocation. They do not outlive `open`.
  const Open& open = found->second;
  net::RespLink& link = *open.link;
  if (request.request.kind == Request::Kind::info) {
    return link.send(commands_of(request.request), [&open, id = request.id](std::span<const resp::Reply> replies) {
      if (replies[0].type == resp::Reply::Type::bulk) {
        open.owner->cache_[open.wanted.address] = {replies[0].text, open.owner->clock_.now()};
      }
      open.owner->replied(open, id, replies);
    });
  }
  if (request.request.kind == Request::Kind::ask_member) {
    return link.send(commands_of(request.request), [&open, id = request.id](std::span<const resp::Reply> replies) {
      open.owner->report_member_refusal(open.wanted.address, replies[0]);
      open.owner->replied(open, id, replies);
    });
  }
  const auto done = [&open, id = request.id](std::span<const resp::Reply> replies) {
    open.owner->replied(open, id, replies);
  };
  if (request.request.kind == Request::Kind::ping && request.request.renames == nullptr) {
    return link.send_encoded(kPing, 1, done);
  }
  link.send(commands_of(request.request), done);
}

// Without this warning, a sentinel whose ACL omits the command would look like one that has not started.
void Links::report_member_refusal(const Endpoint& address, const resp::Reply& reply) {
  constexpr size_t kMaxRemembered = 256;
  constexpr size_t kLongestError = 200;
  if (!reply.is_error()) {
    member_errors_.erase(address);
    return;
  }
  if (member_errors_.size() >= kMaxRemembered) member_errors_.clear();
  const std::string error(resp::without_arguments(reply.text).substr(0, kLongestError));
  if (std::exchange(member_errors_[address], error) == error || !error.starts_with("NOPERM")) return;
  log::warning(
      "The sentinel at {}:{} refuses SENTINEL MEMBER with NOPERM, so this sentinel cannot form a group with it. "
      "In its ACL, add +sentinel|member to the user that the sentinels log in with.",
      address.host, address.port);
}

void Links::replied(const Open& open, RequestId id, std::span<const resp::Reply> replies) {
  const LinkId link = open.wanted.link;
  if (replies.size() == 1) {
    const Reply only = converted(replies[0]);
    return listener_.link_replied(link, id, {&only, 1});
  }
  std::vector<Reply> plain;
  plain.reserve(replies.size());
  for (const resp::Reply& reply : replies) plain.push_back(converted(reply));
  listener_.link_replied(link, id, plain);
}

void Links::on_link_up(net::RespLink& link, const std::string& local_address) {
  const auto found = links_.find(link.tag());
  if (found == links_.end()) return;
  found->second.up = true;
  refused_.erase(found->second.wanted.address);
  listener_.link_up(link.tag(), local_address);
}

// A refusal is for the operator: nothing here can mend it. The link's last command decides whether it is of use.
void Links::greeted(Open& open, const resp::Reply& reply, bool of_login, bool last) {
  const ConnectLink& wanted = open.wanted;
  const std::string text(resp::without_arguments(reply.text));
  const bool refused = of_login ? open.login.fails_with(reply.is_error() ? text : "") : reply.is_error();
  open.answers = true;
  // A node that is loading may not have this sentinel's user yet.
  if (refused && (text.starts_with("WRONGPASS") || text.starts_with("LOADING"))) wrong_passwords_.insert(wanted.link);
  if (refused && !std::exchange(open.refused, true)) {
    if (std::string& told = refusals_[wanted.address]; told != text) {
      told = text;
      log::warning("{}:{} refuses this sentinel: {}", wanted.address.host, wanted.address.port, told);
    }
    listener_.link_refused(wanted.link, text);
  }
  if (last && !open.refused) refusals_.erase(wanted.address);
  if (!last || !refused || wanted.kind != LinkKind::pubsub) return;
  const LinkId id = wanted.link;
  const Error reason{text, EACCES};
  open.link->close();
  links_.erase(id);
  listener_.link_down(id, reason);
}

void Links::on_link_down(net::RespLink& link, const Error& error) {
  const LinkId id = link.tag();
  const auto found = links_.find(id);
  if (found == links_.end()) return;
  if (error.code == ECONNREFUSED) {
    refused_.insert(found->second.wanted.address);
  } else if (!found->second.up) {
    refused_.erase(found->second.wanted.address);
  }
  const bool mute = found->second.up && !found->second.answers && (error.code == 0 || error.code == ECONNRESET);
  links_.erase(found);
  listener_.link_down(
      id, mute ? Error{"it closes every connection without replying (does it require TLS?)", EPROTO} : error);
}

void Links::on_link_push(net::RespLink& link, const resp::Reply& message) {
  if (message.items.size() != 3 || message.items[0].text != "message" || message.items[1].text != kHelloChannel) return;
  listener_.link_hello(link.tag(), message.items[2].text);
}

void Links::ask_sentinels(const std::string& path, const ApiReader& read) {
  const net::RespLink::Command command{"SENTINEL", "API", path};
  for (auto& entry : links_) {
    Open& open = entry.second;
    if (!open.wanted.to_sentinel || !open.answers || open.refused || !std::exchange(open.may_ask_api, false)) continue;
    open.link->send({&command, 1}, [&open, read](std::span<const resp::Reply> replies) {
      if (replies[0].is_error()) return;
      open.may_ask_api = true;
      read(open.wanted.address, replies[0].text);
    });
  }
}

std::string Links::member_error(const Endpoint& address) const {
  const auto found = member_errors_.find(address);
  return found == member_errors_.end() ? "" : found->second;
}

const CachedInfo* Links::cached_info(const Endpoint& address) const {
  const auto found = cache_.find(address);
  return found == cache_.end() ? nullptr : &found->second;
}

void Links::keep_cached_info(const std::set<Endpoint>& addresses) {
  const auto unknown = [&](const auto& entry) { return !addresses.contains(entry.first); };
  std::erase_if(cache_, unknown);
  std::erase_if(refusals_, unknown);
  std::erase_if(refused_, [&](const Endpoint& address) { return !addresses.contains(address); });
}

}  // namespace holdfast::sentinel
