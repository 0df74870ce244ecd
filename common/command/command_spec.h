// Describes each command in one constexpr row, from which dispatch, arity errors, COMMAND and its subcommands, ACL
// categories and key extraction are derived. The documentation of commands is text beside the rows (reference.h).
//
// To add a command, write its handler, its row, its reference text and a test. Rows are constants and safe from any
// thread.
#pragma once

#include <array>
#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "common/command/secrets.h"

namespace holdfast::command {

enum Flag : uint64_t {
  kWrite = 1u << 0,
  kReadonly = 1u << 1,
  kDenyOom = 1u << 2,
  kAdmin = 1u << 3,
  kPubsub = 1u << 4,
  kNoScript = 1u << 5,
  kBlocking = 1u << 6,
  kLoading = 1u << 7,  // allowed while the data set is loading
  kStale = 1u << 8,    // allowed on a replica that has lost its link and serves no stale data
  kSkipMonitor = 1u << 9,
  kSkipSlowlog = 1u << 10,
  kFast = 1u << 11,
  kNoAuth = 1u << 12,        // allowed before authentication
  kMayReplicate = 1u << 13,  // internal: CLIENT PAUSE WRITE delays it, although it is not a write
  kNoMulti = 1u << 14,       // refused inside MULTI
  kMovableKeys = 1u << 15,
  kAllowBusy = 1u << 16,
  kNoAsyncLoading = 1u << 17,
  kNoMandatoryKeys = 1u << 18,
  kProtected = 1u << 19,        // internal: gated by an enable-* option
  kArbitraryKeys = 1u << 20,    // internal: accesses keys beyond its arguments; propagates expired ones one by one
  kAsking = 1u << 21,           // shown only: in cluster mode, allowed for a slot that is being imported
  kRunsTransaction = 1u << 22,  // internal: runs the commands that MULTI has queued; their flags apply to it
  kNeverQueued = 1u << 23,      // internal: runs at once, even inside MULTI
  kWhileSubscribed = 1u << 24,  // internal: allowed for a RESP2 client that is subscribed to channels
  kNodeOnly = 1u << 26,         // internal: a common command that sentinels lack
  kAwaitsCatchUp = 1u << 27,    // internal: a sentinel that has just started answers it only after catching up
  kRunsScript = 1u << 28,     // internal: its first argument is a script, or the digest of one, which may declare flags
  kRunsFunction = 1u << 29,   // internal: its first argument names a function, which declares flags
  kFailsWithDisk = 1u << 25,  // internal: refused like writes when the disk fails, so that health checks notice
  kWhileRecovering = 1u << 30,  // internal: not while loading, but while a crashed primary waits for its replicas
  kRepeatable = 1u << 31,       // internal: a harmless admin command, which the proxy may send again after a failover
  kRecent = 1ull << 32,         // internal: a write that Redis 7.0 does not have, so a replica may not know it
  kModule = 1ull << 33,         // in Redis, a module provides it
};

enum Category : uint32_t {  // ACL categories that do not follow from the flags
  kKeyspace = 1u << 0,
  kString = 1u << 1,
  kConnection = 1u << 2,
  kTransaction = 1u << 3,
  kDangerous = 1u << 4,
  kBitmap = 1u << 5,
  kReadCategory = 1u << 6,  // @read without the readonly flag
  kList = 1u << 7,
  kSet = 1u << 8,
  kSortedSet = 1u << 9,
  kHash = 1u << 10,
  kStream = 1u << 11,
  kGeo = 1u << 12,
  kHyperLogLog = 1u << 13,
  kScripting = 1u << 14,
  kWriteCategory = 1u << 15,
  kAdminCategory = 1u << 16,  // @admin without the admin flag
  kJson = 1u << 17,
  kBloom = 1u << 18,
};

enum KeyFlag : uint16_t {
  kKeyRO = 1u << 0,
  kKeyRW = 1u << 1,
  kKeyOW = 1u << 2,
  kKeyRM = 1u << 3,
  kKeyAccess = 1u << 4,
  kKeyUpdate = 1u << 5,
  kKeyInsert = 1u << 6,
  kKeyDelete = 1u << 7,
  kKeyNotKey = 1u << 8,
  kKeyVariableFlags = 1u << 9,
  kKeyIncomplete = 1u << 10,
};

struct KeyRange {
  int first = 0;  // position of the first key (the command's name is 0); 0: no keys
  int last = 0;   // position of the last; negative counts from the end (-1 is the last argument)
  int step = 0;
  uint16_t flags = 0;  // KeyFlag
  // The keys follow this word, which is searched for from argument `first` on (if negative, backwards from the end).
  // This range is only shown by COMMAND; a KeyFinder finds the keys.
  std::string_view keyword = {};
  // Where the keys are: in the range; after argument `first`, which holds their number; or where only the command knows
  // (COMMAND shows the range as unknown, and a KeyFinder finds the keys).
  enum class Find : uint8_t { range, counted, unknown };
  Find find = Find::range;
  int limit = 0;                // if last is -1: only the first 1/limit of the rest are keys (XREAD: 2)
  std::string_view notes = {};  // shown by COMMAND INFO
};

// Returns the positions of the keys in a request, for commands with keys that no range describes.
using KeyFinder = std::vector<int> (*)(std::span<const std::string_view> args);
// Returns the KeyFlags of a request's keys, for commands where other arguments decide how the keys are used.
using KeyFlagsOf = uint16_t (*)(std::span<const std::string_view> args);

// The end of a list that a command accesses, if it is always the same one.
enum class ListSide : uint8_t { either, head, tail };

struct CommandSpec {
  std::string_view name;  // lower case; for a subcommand, without its container
  int arity = 0;          // counts the name, and a subcommand's container; negative: at least that many
  uint64_t flags = 0;
  KeyRange keys = {};
  uint32_t categories = 0;
  std::string_view group = {};  // as COMMAND DOCS has it: "string", "generic", "server", "connection" ...
  std::string_view since = {};
  KeyFinder find_keys = nullptr;
  KeyRange keys2 = {};              // the second key range, if any
  std::string_view tips = {};       // COMMAND INFO's tips, separated by spaces
  KeyFlagsOf flags_of = nullptr;    // for the first range, if it has kKeyVariableFlags
  int element = 0;                  // position of the first argument that names an element of the value; 0: no such one
  bool ordered = false;             // the element's rank is looked up as well
  std::string_view key_notes = {};  // notes on the first range
  KeyRange keys3 = {};              // the third key range, if any
  Secrets secrets = {};             // arguments to hide from other clients
  ListSide list_side = ListSide::either;  // which end to prefetch

  bool has(uint64_t flag) const { return (flags & flag) != 0; }
  bool arity_fits(size_t count) const {
    return arity >= 0 ? count == static_cast<size_t>(arity) : count >= static_cast<size_t>(-arity);
  }
};

// Returns `spec` with `secrets`, for rows that a function builds.
constexpr CommandSpec with_secrets(CommandSpec spec, Secrets secrets) {
  spec.secrets = secrets;
  return spec;
}

// A command and its handler. A container (CONFIG, CLIENT) has subcommands and may lack a handler.
template <class Context>
struct CommandRow {
  // A view of an array of rows. std::span cannot be used, because it requires a complete element type.
  class Rows {
   public:
    constexpr Rows() : first_(nullptr), count_(0) {}
    template <size_t count>
    constexpr Rows(const CommandRow (&rows)[count]) : first_(rows), count_(count) {}
    template <size_t count>
    constexpr Rows(const std::array<CommandRow, count>& rows) : first_(rows.data()), count_(count) {}

    const CommandRow* begin() const { return first_; }
    const CommandRow* end() const { return first_ + count_; }

   private:
    const CommandRow* first_;
    size_t count_;
  };

  CommandSpec spec;
  void (*handler)(Context&) = nullptr;
  Rows subcommands = {};
};

// Return the names of flags and categories in the order that COMMAND shows.
std::vector<std::string_view> flag_names(const CommandSpec& spec);
std::vector<std::string_view> category_names(const CommandSpec& spec);  // with '@'
std::vector<std::string_view> key_flag_names(uint16_t flags);

// The positions of a request's keys, in order. Usually they are an arithmetic series, which needs no memory.
class KeyPositions {
 public:
  KeyPositions() = default;
  KeyPositions(int first, int step, size_t count) : first_(first), step_(step), count_(count) {}
  explicit KeyPositions(std::vector<int> listed) : count_(listed.size()), listed_(std::move(listed)) {}

  size_t size() const { return count_; }
  bool empty() const { return count_ == 0; }
  int operator[](size_t at) const { return listed_.empty() ? first_ + static_cast<int>(at) * step_ : listed_[at]; }
  int front() const { return (*this)[0]; }

  struct Iterator {
    const KeyPositions* positions;
    size_t at;
    int operator*() const { return (*positions)[at]; }
    Iterator& operator++() { return ++at, *this; }
    bool operator==(const Iterator& other) const { return at == other.at; }
  };
  Iterator begin() const { return {this, 0}; }
  Iterator end() const { return {this, count_}; }

 private:
  int first_ = 0, step_ = 0;
  size_t count_ = 0;
  std::vector<int> listed_;
};

// Returns the positions of all keys in a request; empty if the command has no keys. Of a request that does not fit the
// arity, returns those that its ranges find.
KeyPositions key_positions(const CommandSpec& spec, std::span<const std::string_view> args);
// Returns the KeyFlags of the key at `at`, one of key_positions(). `later`: it is not the first of them.
uint16_t flags_of_key(const CommandSpec& spec, std::span<const std::string_view> request, int at, bool later);

}  // namespace holdfast::command
