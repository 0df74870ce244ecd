// Decides how the node keeps its resident memory below the limit of its container or machine. Pure.
//
// maxmemory counts neither fragmentation nor most buffers, but the kernel does, and kills the process. The budget compares
// the kernel's figure with thresholds in the headroom, which is the part of the limit above maxmemory, up to a quarter.
// What the kernel charges for itself, such as socket buffers under cgroup v2, lowers all of these thresholds.
// A soft limit, above which the kernel only slows the process down, causes no measure that fails a command.
// See docs/internals/memory-limits.md.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>

#include "common/time/clock.h"

namespace holdfast::node {

// The percentages apply if maxmemory is at most 75% of the limit.
enum class MemoryPressure : uint8_t {
  none,
  moderate,  // From 84%, the node returns free pages and compacts.
  high,      // From 88%, it also slows down the clients that make it grow.
  critical,  // From 93%, it refuses the writes that need memory. It holds them first if that may help.
};
std::string_view pressure_name(MemoryPressure pressure);

class MemoryBudget {
 public:
  static constexpr Millis kMaxDelay{250};    // for one measurement's growth
  static constexpr Seconds kPatience{2};     // before a last resort: refusing writes, or evicting below maxmemory
  static constexpr Seconds kRoomPeriod{10};  // for a refused command to be sent again

  struct Sample {
    uint64_t resident = 0;
    uint64_t output = 0;      // waits for clients to read it
    bool recovering = false;  // background work is under way that will free memory
    uint64_t site_metadata = 0;
    bool may_evict = false;
  };
  // What a request does to the node's memory.
  enum class Growth : uint8_t {
    none,
    by_snapshot,  // It grows only if a snapshot must keep the old values, as with DEL or LPOP.
    unknown,      // a script whose client's previous one needed no memory
    certain,
  };

  // `limit` is the lower of the soft and the hard limit. Unless maxmemory is set and below the hard one, the budget is off,
  // and only fits_request() and fits_value() apply.
  void configure(uint64_t limit, uint64_t hard_limit, uint64_t max_memory);
  bool enabled() const { return hard_.headroom != 0; }
  // These belong to the limit that the node tries to stay below.
  uint64_t limit() const { return target_.bytes; }
  uint64_t headroom() const { return target_.headroom; }
  uint64_t hard_limit() const { return hard_.bytes; }

  // Sets what counts toward the limits besides the resident memory, and how much of that is in socket buffers.
  void set_kernel_memory(uint64_t bytes, uint64_t socket_bytes);
  uint64_t kernel_bytes() const { return hard_.kernel_bytes; }
  void measured(const Sample& sample, Instant now);
  // Lowers or raises eviction_limit() after a measurement. `counted` is the memory that counts toward maxmemory.
  void adjust_eviction(uint64_t counted, bool may_evict, Instant now);

  // Keeps `bytes` of maxmemory free for a command that was refused, until they are taken or kRoomPeriod has passed.
  // Returns false for more than half of maxmemory, because a command that is never retried must not empty the cache.
  bool request_room(uint64_t bytes, Instant now);
  void take_room(uint64_t bytes) { requested_room_ -= std::min(requested_room_, bytes); }
  uint64_t requested_room() const { return requested_room_; }

  MemoryPressure pressure_at(uint64_t resident) const;
  MemoryPressure pressure() const { return pressure_; }
  uint64_t resident() const { return sample_.resident; }
  // Returns how many bytes the node may allocate before it must measure again.
  uint64_t allowance() const;

  bool delays_writes() const { return delays_writes_; }
  bool delays(Growth growth, uint64_t snapshot_bytes) const;
  bool refuses_writes() const { return refuses_writes_; }
  // A replica cannot refuse its primary's writes, so it waits for as long as that helps.
  bool delays_stream() const { return delays_writes_ || (refuses_writes_ && sample_.recovering); }
  // Returns whether a client must read its replies before its next request runs.
  bool delays_reader(uint64_t unread_bytes, uint64_t input_bytes) const;
  // Returns whether a delayed reader must be disconnected.
  bool drops_reader(Nanos idle, uint64_t input_bytes) const;
  // Returns the total output above which clients that do not keep up are disconnected, if there is more than that now.
  std::optional<uint64_t> output_limit() const;
  // Returns how much the clients' sockets may buffer together, in each direction.
  uint64_t socket_room() const { return limit_for_requests().headroom / 8; }
  // Returns how many bytes the node may write to sockets before it must read the kernel's figures again.
  uint64_t socket_allowance(uint64_t resident) const;
  // Returns how much to free now by disconnecting the clients with the fullest sockets, if those exceed socket_room().
  uint64_t socket_excess(uint64_t resident, Instant now) const;
  bool cancels_snapshot(uint64_t held_bytes, bool replica) const;
  uint64_t eviction_limit() const { return std::min(eviction_limit_, max_memory_ - requested_room_); }
  // Returns whether one request or script may bring the process to `resident`. `costly`: a failure would hurt, because the
  // request has already written, for example.
  bool fits_request(uint64_t resident, bool costly) const;
  // Returns the same for a request of a few megabytes. It may go furthest, so that clients can drain a full node.
  bool fits_small_request(uint64_t resident) const;
  // Returns the same for a value that stays.
  bool fits_value(uint64_t resident) const;

 private:
  struct Limit {
    uint64_t bytes = 0, headroom = 0, kernel_bytes = 0;
    uint64_t leaving(uint64_t percent_of_headroom) const;  // returns the resident memory at which that much is left
    uint64_t threshold(MemoryPressure pressure) const;
  };

  uint64_t threshold(MemoryPressure pressure) const;
  Limit limit_for_requests() const;
  bool is_significant(uint64_t bytes) const { return bytes > headroom() / 16; }
  bool is_desperate() const;
  uint64_t step() const;
  Nanos delay_for(const Sample& sample) const;

  Limit hard_;
  Limit target_;  // the soft limit if it is above maxmemory, and otherwise the hard one
  uint64_t max_memory_ = 0, eviction_limit_ = 0;
  uint64_t requested_room_ = 0, socket_bytes_ = 0;
  Instant room_end_{};
  Sample sample_;
  MemoryPressure pressure_ = MemoryPressure::none;
  bool delays_writes_ = false, refuses_writes_ = false;
  Instant delay_end_{};
  Instant impatient_until_{};  // Holding writes has recently failed to help.
  std::optional<Instant> critical_since_;
  std::optional<Instant> stuck_since_;  // Pressure is high, and only eviction can relieve it.
};

}  // namespace holdfast::node
