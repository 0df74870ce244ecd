// The site links as commands and monitoring see them. node/io/sites implements this. Executor thread only.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.h"
#include "common/session/session.h"
#include "common/time/clock.h"
#include "node/engine/site_parts.h"
#include "node/sites/publication.h"

namespace holdfast::node {

// A configured peer, or a member of the dataset for which no site-peer is configured.
struct SitePeerFacts {
  std::string name;
  // One of connecting, comparing, diverged, syncing, donating, catching_up, linked and unconfigured.
  std::string_view state;
  std::string reason;  // why the site link is not working, in printable ASCII that may include commas
  bool member = false;
  Millis clock_ahead_by{0};  // in the last packet, less its time in transit
  Millis lag{0};             // until the peer has merged and acknowledged a write of this site
  uint64_t protocol = 0;     // the negotiated version, or 0 without a site link
  bool gets_publications = false;
};

enum class SiteService : uint8_t {
  caught_up,
  behind,   // It serves, although a reachable peer has many writes that it is missing.
  waiting,  // Data commands wait for the peers.
  unnamed,  // This primary's site-name does not match its site state, so it refuses writes.
};

struct SiteFacts {
  std::string name;      // empty without site-name
  uint64_t dataset = 0;  // 0 without a site state
  int64_t round = 0;
  bool rounds_stalled = false;
  std::string laggard;  // the site that stalled rounds wait for
  uint64_t metadata_keys = 0, metadata_bytes = 0, metadata_limit = 0;
  // These count since the process started.
  uint64_t syncs = 0;  // received
  uint64_t sent_bytes = 0, received_bytes = 0;
  sites::PublicationCounts publications;
  std::vector<SitePeerFacts> peers;  // empty on a replica
  SiteService service = SiteService::caught_up;
  std::string missing_name;  // that of the site state, while the service is `unnamed`
};

class SiteControl {
 public:
  virtual ~SiteControl() = default;

  virtual SiteFacts facts() const = 0;
  virtual SiteService service() const = 0;
  // Call this before evicting keys of a site state. Returns false if a peer must keep them.
  virtual bool prepare_eviction() = 0;
  // The primary has sent a record with its readiness.
  virtual void readiness_announced(std::string_view body) = 0;

  // --- Pub/Sub.
  // Returns whether the options want a client's messages on this channel to reach the other sites.
  virtual bool forwards(std::string_view channel) const = 0;
  // Sends one to the peers that are linked. The node must be a primary.
  virtual void forward(const sites::Publication& publication) = 0;

  // --- Commands, which must not be part of a transaction or a script. Each replies to the session, now or later.
  virtual void hello(server::Session& session, std::string_view greeting) = 0;
  virtual void wait(server::Session& session, Millis timeout) = 0;  // A timeout of 0 never expires.
  virtual void join(server::Session& session, std::string_view peer) = 0;
  virtual void forget(server::Session& session, std::string_view peer) = 0;
  // Ends SITE WAIT as its timeout would, or with this error. Returns false if the client is not in SITE WAIT.
  virtual bool unblock(server::Session& session, std::string_view error) = 0;

  // --- The dataset and the process.
  // Closes the site links. This must precede each replacement of the dataset. They reopen once no load is in progress.
  virtual void stop() = 0;
  // Does the same, and makes the dataset that the node has when they reopen found a new one.
  virtual void detach() = 0;
  // Returns whether linked peers may be missing writes. If so, a shutdown pauses writes and repeats drain().
  virtual bool begin_drain() = 0;
  // Sends those writes, and returns whether a peer has yet to receive them.
  virtual bool drain() = 0;
};

inline SiteService site_service(const SiteParts& site) {
  return (site.configured || site.has_state) && site.control != nullptr ? site.control->service()
                                                                        : SiteService::caught_up;
}

}  // namespace holdfast::node
