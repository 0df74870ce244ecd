// The links of proxies, as commands and persistence see them. node/links implements this. Executor thread only.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/session/session.h"
#include "common/time/clock.h"

namespace holdfast::node {

struct Call;
namespace scripting {
struct Script;
}

class LinkControl {
 public:
  virtual ~LinkControl() = default;

  // --- Commands.
  virtual void open(Call& call, bool resume) = 0;  // PROXY OPEN and PROXY RESUME
  virtual void watch(Call& call) = 0;              // PROXY WATCH
  virtual void open_trunk(Call& call) = 0;         // PROXY TRUNK
  virtual void open_read_only(Call& call) = 0;     // PROXY READ
  virtual void report_status(Call& call) = 0;      // PROXY STATUS
  // Applies a PING from the primary or the AOF. Returns false if its argument is no record (node/proxy/stream_record.h).
  virtual bool apply_record(Call& call) = 0;
  // Reports a message that is about to enter the replication stream. `replayed`: it comes from this node's primary.
  virtual void published(std::string_view channel, std::string_view text, bool to_shard, bool replayed) = 0;
  // Reports a keyspace notification. `received`: it has reached a subscriber.
  virtual void notified(std::string_view channel, std::string_view text, bool received) = 0;
  // Passes a script that a link uses on to the replicas, so that its client can go on calling it after a failover.
  virtual void share_script(Call& call, const scripting::Script& script) = 0;
  virtual void scripts_flushed(Call& call) = 0;
  // Calls `run`, which executes this command of a transaction. The session must have a link.
  virtual void run_queued(server::Session& session, std::span<const std::string_view> args,
                          const std::function<void()>& run) = 0;

  // --- Commands that wait. The session must have a link.
  // Returns what is left of a timeout, in which 0 means never, after the time for which the proxy has held the request.
  // `run_as` is the command to execute after a resume, if that is not the request itself.
  virtual Millis blocks(server::Session& session, Millis timeout, std::span<const std::string> run_as) = 0;
  // Runs `attempt`, which may give the session its answer.
  virtual void wake(server::Session& session, const std::function<void()>& attempt) = 0;

  // --- Failovers and restarts.
  virtual void replica_synced() = 0;
  // These pass on what clients need to resume on a successor, or here after a restart. Writes must pause right after them.
  virtual void prepare_handover() = 0;
  virtual void prepare_shutdown() = 0;
  // Closes the links of a primary's subscribers once they have all their messages. Returns whether any is still open.
  virtual bool retire_subscribers() = 0;

  // --- Files.
  // Returns whether this node or its primary has ever had a link. Until then, files say nothing of links.
  virtual bool in_use() const = 0;
  virtual std::shared_ptr<const std::string> snapshot() const = 0;  // a record; null unless in_use()
  // Replaces what this node knows with a snapshot's record. An empty one says that data without receipts was loaded.
  virtual void load(std::string_view record) = 0;
  // Reports that the AOF has the receipts of all writes from this offset on.
  virtual void receipts_follow(int64_t offset) = 0;

  // What the node would not need if its clients were connected directly. It does not count toward maxmemory.
  struct Memory {
    uint64_t own = 0;
    uint64_t backlog = 0;  // of a node that has never taken part in replication
  };
  virtual Memory memory() const = 0;

  struct Facts {
    size_t links = 0, silent_links = 0, watchers = 0;
    size_t receipts = 0;
    uint64_t receipt_bytes = 0, message_bytes = 0;
    Seconds horizon_age{0};
  };
  virtual Facts facts() const = 0;
};

}  // namespace holdfast::node
