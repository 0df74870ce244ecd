// A simulated data node in strict mode: the parts of node/strict as they ship, over a list of writes in place of keys, with the
// thinnest of drivers. What it has on disk forgets what was not synced when the power fails.
//
// A write is a number. A marker is kMarker with its epoch. The replication offset is the number of entries.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/strict/epoch_promise.h"
#include "node/strict/kept_copy.h"
#include "node/strict/sentinel_order.h"
#include "node/strict/voter_list.h"
#include "tests/simulation/sentinel/data_node.h"

namespace holdfast::simulation {

class StrictWorld;

class StrictNode : public DataNode {
 public:
  using Role = node::EpochPromise::Role;
  static constexpr uint64_t kMarker = uint64_t{1} << 63;

  StrictNode(StrictWorld& world, size_t index) : world_(world), index_(index) {}
  StrictNode(const StrictNode&) = delete;

  // Its configuration: whether it has an append-only file, and whether each write is synced before it counts.
  bool logs = true, syncs_always = false;
  Instant disk_busy_until{};  // no sync ends before
  size_t index() const { return index_; }

  void start();
  enum class Crash : uint8_t { killed, power };
  void crash(Crash how);
  // Whether all that it has counted for would survive its crash.
  bool is_kept() const { return file_.has_value(); }

  const std::vector<uint64_t>& entries() const { return log; }
  DataPosition position() const { return promise_->position(length()); }
  std::optional<DataPosition> position_on_disk() const;  // nothing: after a power cut this would be another copy
  const node::EpochPromise& promise() const { return *promise_; }
  const node::VoterList* list() const { return list_ ? &*list_ : nullptr; }
  bool takes_writes() const;

  // A client writes; the world hears of the answer.
  void write(uint64_t number);

  // An operator has had this sentinel forgotten.
  void forget_keeper(const RunId& keeper);

  // What a sentinel sends, and the answers.
  std::vector<sentinel::Reply> serve(const sentinel::Request& request);
  std::string info() const;
  std::string summary() const;  // for the report of a failure
  // The process at the other end of its link is gone, and the kernel there says so.
  void reset_by(const StrictNode& other, uint64_t process);

 private:
  // As a primary: a replica that gets the stream.
  struct Attachment {
    uint64_t link = 0;     // the replica's number for it
    uint64_t process = 0;  // of the replica
    RunId copy;
    int64_t has = 0;  // entries that have arrived there
    bool copies_all = false;
    bool up = false;  // the replica has said that it follows the stream
  };

  // A part of the stream: what follows the replica's last entry, or all.
  struct Part {
    uint64_t link = 0;
    int64_t at = 0;
    bool all = false;
    std::vector<uint64_t> entries;
    RunId history, previous_history;
    uint64_t fork = 0;
  };

  int64_t length() const { return static_cast<int64_t>(log.size()); }
  void append(uint64_t entry);
  void sync_soon();
  void tick();
  void look();
  void save(const node::EpochPromise& next);
  void keep();
  void forget();
  void become_new_copy();
  void look_after_file();
  int64_t countable() const;
  sentinel::Reply order(std::span<const std::string_view> words);
  sentinel::Reply obey(const node::FenceOrder& order);
  sentinel::Reply obey(const node::PromoteOrder& order);
  sentinel::Reply obey(const node::FollowOrder& order);
  sentinel::Reply obey(const node::RecordNews& news);
  void leave_epoch();
  void disown();
  void answer();
  int64_t committed() const;
  void plant_at_start(std::optional<node::EpochPromise::Kept>& kept) const;
  void publish();

  // Replication.
  void unlink();
  void greet();
  void greeted(StrictNode& replica, uint64_t link, const RunId& copy, uint64_t promised);
  void welcomed(uint64_t link, uint64_t epoch, int64_t marker_end, bool copies_all);
  void feed(size_t replica);
  void fed(StrictNode& from, const Part& part);
  void acknowledge(StrictNode& to);
  void acknowledged(size_t replica, uint64_t link, const RunId& copy, int64_t counts, int64_t has);
  void detached(size_t replica, uint64_t link);
  void lost(uint64_t link);
  void note_replicas();
  template <class Action>
  void tell(StrictNode& other, Action action);

  StrictWorld& world_;
  const size_t index_;
  std::optional<node::EpochPromise> promise_;
  std::optional<node::VoterList> list_;
  uint64_t published_ = 0;
  std::map<size_t, Attachment> attached_;
  std::vector<int64_t> waiting_;  // writes whose clients wait: the offset behind each
  std::optional<Instant> drained_until_;

  uint64_t link_ = 0;    // to the primary; 0: none
  bool linked_ = false;  // the primary has answered
  uint64_t next_link_ = 1;
  uint64_t upstream_epoch_ = 0;
  uint64_t upstream_process_ = 0;

  // Of the process before.
  node::EpochPromise::Kept last_promise_;
  std::optional<node::VoterList> last_list_;
  std::optional<node::PromoteOrder> late_order_;  // comes to the next one

  // On disk.
  size_t synced_ = 0;                   // entries
  std::optional<node::KeptCopy> file_;  // says whose copy it is
  std::optional<int64_t> synced_from_;
  node::KeptCopy marks_;
};

}  // namespace holdfast::simulation
