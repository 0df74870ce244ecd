// What a node remembers about its place in a group, and the file `node-<port>.state` that holds it. Pure.
//
// The file appears once the node replicates. It is not part of the data: a backup carries no membership.
// docs/formats/state-file.md describes the format.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/result.h"
#include "common/quorum/history.h"
#include "common/quorum/identity.h"
#include "node/replication/config.h"

namespace holdfast::node {

// How the data files that a node loads at startup relate to those that its previous process left.
enum class DataOrigin : uint8_t {
  own,      // they are the same, or nothing is known about them
  damaged,  // they are missing, were repaired or end too early
  planted,  // somebody has put other, intact files in their place
};

struct MemberState {
  enum class End : uint8_t {
    running,  // a process that finds this at startup has crashed
    stopped,  // a clean shutdown that did not save everything
    saved,
  };
  struct Replica {
    Endpoint address;
    bool foreign = false;  // it sends no identity: Redis or Valkey
    bool operator==(const Replica&) const = default;
  };

  std::optional<RunId> group;
  std::string name;
  uint64_t epoch = 0;
  std::vector<Endpoint> members;     // as a sentinel last listed them
  std::string listed_with;           // this node's group-members at that time, if it was among them
  MemberEntries inherited_entries;   // from its sentinels, if it has no group-members
  MemberEntries source_entries;      // of the node that a replica last synced with
  std::optional<RunId> node;         // the cluster node ID
  History history;                   // has offsets only after a clean shutdown
  bool primary = false;              // the last role
  End end = End::running;            //
  std::optional<RunId> handed_over;  // the last branch that this node wrote, if it handed over at its shutdown
  std::optional<RunId> claimed;      // the branch that a backup began after that handover
  std::vector<Endpoint> followed;    // the recent values of `replicaof`; any other in the config file is an edit
  std::vector<Replica> replicas;     // of a primary
  int64_t stale_up_to = -1;          // a replica at this offset or below has keys that were deleted since
  bool others_persist = false;       // another member has an AOF or save points

  bool was_listed() const { return !listed_with.empty() || !inherited_entries.empty(); }
  bool operator==(const MemberState&) const = default;
};

// Small files that are replaced as a whole.
class StateStore {
 public:
  virtual ~StateStore() = default;
  virtual std::optional<std::string> read(const std::string& path) = 0;
  virtual void write(const std::string& path, std::string text) = 0;  // may finish in the background
  virtual Result<> finish() = 0;                 // waits until the last write is on disk, or has failed
  virtual bool failed() const { return false; }  // the last write has ended with an error
  virtual void remove(const std::string& path) = 0;
  virtual void unreadable(const std::string& /*path*/) {}  // reports a file that is damaged, and is ignored
};

class MemberFile {
 public:
  MemberFile(StateStore& store, const ReplicationConfig& config) : store_(store), config_(config) {}

  // Reads what the previous process left, including a `replicas-<port>.record` of version 0.3. The path is fixed from
  // now on, because the next start looks there unless the config file changes.
  void load();
  const std::optional<MemberState>& found() const { return found_; }
  bool exists() const { return exists_; }
  bool in_place() const;  // `dir` has not changed since

  // These write the file in the background if it exists and anything has changed.
  void put(const MemberState& state);
  // Other parts of the node keep lines of text in named sections. An empty text removes the section.
  void put_section(std::string_view name, std::string text);
  std::string_view section(std::string_view name) const;
  // Returns once no later process can find this section. If the disk is full, that takes removing the whole file.
  Result<> erase_section(std::string_view name);

  void create();    // begins to keep the file, if it does not exist yet
  Result<> sync();  // does the same, and returns once the file is on disk
  void rewrite();   // writes an existing file in the background, even if nothing has changed
  void retry();     // does that if the last write has failed; call it every second

 private:
  std::string path_of(std::string_view name, std::string_view extension) const;
  bool parse(std::string_view text);
  std::string text() const;

  StateStore& store_;
  const ReplicationConfig& config_;
  std::string path_;
  std::optional<MemberState> found_;
  MemberState state_;
  std::map<std::string, std::string, std::less<>> sections_;
  bool exists_ = false;
};

}  // namespace holdfast::node
