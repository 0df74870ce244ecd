// Executes the requests that a server receives. Each binary implements it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "common/session/session.h"

namespace holdfast::server {

// What to do with the request just handed over.
enum class Outcome : uint8_t {
  done,         // handled (the session may be suspended and answered later)
  retry_later,  // not handled: hand it over again after Session::resume(); the session is suspended
};

class RequestHandler {
 public:
  static constexpr size_t kMaxPrefetched = 32;
  static constexpr size_t kAlone = kMaxPrefetched;  // the number of a request that has not been prefetched

  virtual ~RequestHandler() = default;
  // `args` has at least one element; the views are valid during the call. `number` is the request's position in the
  // batch that prefetch() has received, or kAlone.
  virtual Outcome handle(Session& session, std::span<const std::string_view> args, size_t number) = 0;
  // Prefetches the memory that these requests will touch (kMaxPrefetched at most): a pipeline, or one request each of
  // several clients. handle() gets them next, in this order, unless one of them stops its client. Must change nothing.
  // If one of them lets other clients be served meanwhile, other batches are prefetched before the rest is handled.
  struct Upcoming {
    Session* session;
    std::span<const std::string_view> args;
  };
  virtual void prefetch(std::span<const Upcoming>) {}
  // Called when a client has gone; its session is destroyed soon after.
  virtual void closed(Session&) {}
  // Fields of HELLO's reply. An empty role or zone leaves the field out.
  virtual std::string_view mode() const { return "standalone"; }
  virtual std::string_view role() const { return ""; }
  virtual std::string_view availability_zone() const { return ""; }
  // Called when CLIENT TRACKING has set session.tracking, or changed it, and before it is taken away. closed() ends it
  // as well.
  virtual void tracking_set(Session&) {}
  virtual void tracking_ends(Session&) {}
  // Resets what the binary keeps for the client beside the session (RESET).
  virtual void reset(Session&) {}
  // Ends a blocking command as its timeout would, or with an error (CLIENT UNBLOCK). Returns false if the client is in
  // none.
  virtual bool unblock(Session&, bool /*with_error*/) { return false; }
  // Returns the link to the primary, which is listed as a client though it is not a connection of the server; null if
  // it is down.
  virtual Session* primary_link() { return nullptr; }
  // Drops that link, which then reconnects. Returns false if there is none.
  virtual bool kill_primary_link() { return false; }
  // For CLIENT LIST: the number of commands queued in MULTI, or -1; of keys that WATCH observes; further flag letters.
  virtual int64_t queued_commands(const Session&) const { return -1; }
  virtual size_t watched_keys(const Session&) const { return 0; }
  virtual std::string client_flags(const Session&) const { return ""; }
};

}  // namespace holdfast::server
