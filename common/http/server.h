// The HTTP endpoint (metrics, health): a small HTTP/1.1 server on one thread of its own.
//
// Answers GET, HEAD and OPTIONS from the last published Snapshot and never waits for the main loop, so a scrape works
// while a long command runs or a data set loads. OPTIONS returns the status that GET would (HAProxy's `httpchk OPTIONS
// /primary`) and no body. Returns 503 for every request before the first publish.
//
// Live pages (Snapshot::add_live) are rendered once for all their followers, when a Snapshot is published and somebody
// follows them; only what has changed is sent. A follower that reads slowly gets the newest state when it has read the last
// one, so it holds back nobody and costs no more memory than one state. Every few seconds followers get an event
// {"now": Unix time in ms, "silent_ms": time since the last publish}.
//
// If the server has passwords, a client that sends none of them is anonymous. It gets one short response
// (Snapshot::answer_anonymous) and is disconnected, so it cannot occupy a connection by leaving responses unread.
//
// Threads: one thread (the main loop's) calls all methods; publish holds a lock only while it
// swaps a pointer. Hostile clients are bounded: headers have a size limit, request bodies are refused, each step has a
// deadline, and a new connection beyond max_connections replaces the one that has waited longest for a request. start
// fails if an address is invalid or in use; an error on a connection ends only that connection.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/http/snapshot.h"

namespace holdfast::net {
class Encryption;
class InheritedSockets;
}  // namespace holdfast::net

namespace holdfast::http {

struct ServerOptions {
  std::vector<std::string> binds;  // IPv4 or IPv6 addresses; a leading '-' makes one optional, as in Redis's `bind`
  uint16_t port = 0;               // 0 = off: nothing listens and there is no thread
  bool ephemeral = false;          // listens on any free port and ignores `port` (for tests)
  net::Encryption* encryption = nullptr;  // null: connections are plain
  std::vector<std::string> passwords{};   // empty: no password is required
  size_t max_connections = 64;
  size_t max_header_bytes = 8 * 1024;
  std::chrono::milliseconds request_timeout{5'000};  // for the whole of a request's header
  std::chrono::milliseconds idle_timeout{75'000};    // between requests on a kept-alive connection
  std::chrono::milliseconds write_timeout{10'000};   // for the whole of a response, or of one change of a live page
  size_t max_followers = 256;                        // clients that follow live pages, besides max_connections
  std::chrono::milliseconds beat{5'000};             // they are told so often that the server lives
  std::function<Silence()> explain_silence{};        // called on the HTTP thread
  // Sockets of a process that is still serving them. If set, this server accepts nothing until its first publish.
  net::InheritedSockets* inherited = nullptr;
};

class Server {
 public:
  static Result<std::unique_ptr<Server>> start(ServerOptions options);
  ~Server();  // stops
  Server(const Server&) = delete;
  Server& operator=(const Server&) = delete;

  void publish(std::shared_ptr<const Snapshot> snapshot);
  // Replaces the passwords, and disconnects the live pages that were opened with one that is gone. It is cheap if they
  // are the same.
  void set_passwords(const std::vector<std::string>& passwords);

  // Returns the addresses that the server listens on, in the order of the binds; empty if it is off.
  const std::vector<Endpoint>& endpoints() const { return endpoints_; }
  std::vector<int> listening_sockets() const;

  // Closes listeners and connections and joins the thread; may be called twice.
  void stop();

 private:
  class Core;
  Server();

  std::vector<Endpoint> endpoints_;
  std::vector<std::string> passwords_;
  std::shared_ptr<Core> core_;  // null when off or stopped
};

}  // namespace holdfast::http
