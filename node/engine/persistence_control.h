// The persistence that commands use: SAVE, BGSAVE, BGREWRITEAOF, LASTSAVE, INFO, the MISCONF check, DEBUG RELOAD.
//
// Implemented where snapshots and the AOF are driven (node/io); a fake in tests. Executor thread only. Errors are the
// whole text a client sees, code first ("ERR Background save already in progress").
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "common/time/clock.h"
#include "node/keyspace/aof_offset.h"

namespace holdfast::node {

class PersistenceControl {
 public:
  virtual ~PersistenceControl() = default;

  virtual Result<> save() = 0;  // blocks until written
  // Returns the status to reply: "Background saving started" or, with `schedule` while the AOF is rewritten, "Background
  // saving scheduled".
  virtual Result<std::string> background_save(bool schedule) = 0;
  virtual Result<std::string> cancel_save() = 0;  // BGSAVE CANCEL
  virtual Result<std::string> rewrite_aof() = 0;  // "Background append only file rewriting started" or "... scheduled"
  virtual WallTime last_save() const = 0;
  // To be called after FLUSHALL has emptied the data set. Stops a running save, which is pointless now, and if there
  // are save points writes the file anew at once, as Redis does.
  virtual void flushed_all() = 0;

  // DATASET RESTORE: begins to replace the dataset with this RDB file, and later calls `done` from the event loop. If it
  // fails here, `done` is not called. With `detach`, a site founds a new dataset with the file's data.
  virtual Result<> restore(std::string_view file, bool detach, std::function<void(const Result<>&)> done) = 0;

  // Returns why writes are refused now (stop-writes-on-bgsave-error after a failed save, or a failed AOF write), as the
  // whole MISCONF text; nullopt if they are not.
  virtual const std::optional<std::string>& write_refusal() const = 0;

  // Return whether the append-only file is on; the offset up to which it has been fed; and the offset up to which it is
  // on disk (which says nothing while its first base is being written).
  virtual bool aof_enabled() const = 0;
  virtual AofOffset aof_offset() const = 0;
  virtual AofOffset synced_offset() const = 0;
  // Syncs the AOF at the end of this turn, even under `everysec`, because a client waits for it.
  virtual void sync_aof_soon() = 0;

  // Returns the bytes of the AOF that are not written yet.
  virtual uint64_t buffered_bytes() const = 0;

  // Returns the lines of INFO persistence, each with CRLF, without the heading.
  virtual std::string info() const = 0;
  virtual void reset_stats() = 0;  // CONFIG RESETSTAT

  // DEBUG RELOAD: saves (unless told not to), empties the data set (unless told not to) and loads the file.
  struct ReloadOptions {
    bool save = true, flush = true, merge = false;
  };
  virtual Result<> reload(const ReloadOptions& options) = 0;
  virtual Result<> reload_aof() = 0;  // DEBUG LOADAOF
};

}  // namespace holdfast::node
