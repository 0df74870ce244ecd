// The connections that the core asked for: performs its ConnectLink, CloseLink and SendRequest, and reports what
// happens on them. No policy. Executor thread only; nothing is reported from within perform().
#pragma once

#include <boost/asio/io_context.hpp>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "common/access/login.h"
#include "common/net/resolver.h"
#include "common/net/resp_link.h"
#include "common/net/socket.h"
#include "sentinel/commands/host.h"
#include "sentinel/model/actions.h"
#include "sentinel/model/reply.h"

namespace holdfast::sentinel {

// Whom Links tells. The link may be closed and others opened from within these.
class LinkListener {
 public:
  virtual ~LinkListener() = default;
  virtual void link_up(LinkId link, const std::string& local_ip) = 0;
  // The instance has accepted the connection, and owes its part of the TLS handshake.
  virtual void link_shakes_hands(LinkId link) = 0;
  // The instance answers AUTH, or the first word at all, with this error. The link may be up all the same.
  virtual void link_refused(LinkId link, const std::string& error) = 0;
  // ECONNREFUSED: nobody listens there. EACCES: the node denied a SUBSCRIBE. EPROTO: as RespLink has it, or the instance
  // closes each new connection without a word.
  virtual void link_down(LinkId link, const Error& reason) = 0;
  // The addresses of a name that was looked up, the preferred first; none: it failed.
  virtual void name_resolved(const std::string& name, const std::vector<std::string>& addresses) = 0;
  virtual void link_hello(LinkId link, std::string_view text) = 0;
  virtual void link_replied(LinkId link, RequestId request, std::span<const Reply> replies) = 0;
};

class Links final : private net::RespLink::Handler {
 public:
  struct Options {
    std::string source_address;  // bind-source-addr
    int keepalive_seconds = 0;
    net::Encryption* encryption = nullptr;  // tls-replication; null: none
  };

  // What the password files have at the moment, for links that the core has no password for.
  struct FilePasswords {
    const access::Passwords* of_nodes = nullptr;
    const access::Passwords* of_sentinels = nullptr;
  };

  Links(boost::asio::io_context& io, const Clock& clock, LinkListener& listener, Options options,
        FilePasswords passwords);
  ~Links() override;

  // `resolve`: host names may be resolved (resolve-hostnames).
  void perform(const Effect& effect, bool resolve);
  void look_up(const std::string& name);
  // Logs in again on the links whose password was wrong, because either side may have changed it since.
  void retry_logins();
  void close_all();

  // Requests this path of SENTINEL API on each connection to a sentinel, unseen by the core. A sentinel that replies with
  // an error, as Redis does, is not asked again on that connection.
  using ApiReader = std::function<void(const Endpoint& sentinel, std::string_view body)>;
  void ask_sentinels(const std::string& path, const ApiReader& read);

  // Returns whether the last attempt to connect to this address was refused.
  bool is_refused(const Endpoint& address) const { return refused_.contains(address); }
  // Returns the error with which this address replies to SENTINEL MEMBER, or "".
  std::string member_error(const Endpoint& address) const;
  // The last INFO that the node at this address answered.
  const CachedInfo* cached_info(const Endpoint& address) const;
  // Forgets what all other addresses have said.
  void keep_cached_info(const std::set<Endpoint>& addresses);

 private:
  struct Open {
    Links* owner;
    std::shared_ptr<net::RespLink> link;
    ConnectLink wanted;
    bool up = false;
    bool answers = false;
    bool refused = false;  // something of the greeting was
    bool may_ask_api = true;
    access::Login login{};
  };

  void connect(const ConnectLink& wanted, bool resolve);
  void greet(Open& open);
  void greeted(Open& open, const resp::Reply& reply, bool of_login, bool last);
  void send(const SendRequest& request);
  void report_member_refusal(const Endpoint& address, const resp::Reply& reply);
  void replied(const Open& open, RequestId id, std::span<const resp::Reply> replies);
  void on_link_up(net::RespLink& link, const std::string& local_address) override;
  void on_link_down(net::RespLink& link, const Error& error) override;
  void on_link_shakes_hands(net::RespLink& link) override { listener_.link_shakes_hands(link.tag()); }
  void on_link_push(net::RespLink& link, const resp::Reply& message) override;

  boost::asio::io_context& io_;
  net::Resolver resolver_;
  const Clock& clock_;
  LinkListener& listener_;
  const Options options_;
  const FilePasswords passwords_;
  std::unordered_map<LinkId, Open> links_;
  std::set<LinkId> wrong_passwords_;  // the links whose login is to be retried
  std::map<Endpoint, CachedInfo> cache_;
  std::map<Endpoint, std::string> refusals_;  // of what goes first on a connection; told once
  std::map<Endpoint, std::string> member_errors_;
  std::set<Endpoint> refused_;
  // The last addresses of each name. The core dials an address, but the certificate there has the name.
  std::map<std::string, std::vector<std::string>> resolved_;
};

}  // namespace holdfast::sentinel
