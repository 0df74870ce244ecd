// The messages by which a node tells its sentinels what cannot wait for their next INFO. It publishes them on kHelloChannel.
// redis-sentinel ignores them, because they do not have the eight fields of a hello.
#pragma once

#include <string_view>

namespace holdfast {

inline constexpr std::string_view kRecordNotice = "strict ";       // followed by the new record or state
inline constexpr std::string_view kReplicaNotice = "new-replica";  // a replica has connected, or has begun to hold
inline constexpr std::string_view kSlowNotice =
    "slow-writes";  // repeated every second while a primary's writes are slow

// A primary reports its last write after a restore and at a clean shutdown, when it may be gone before a sentinel could
// ask. Both notices continue with "<number of keys> <identity>".
inline constexpr std::string_view kRestoredNotice = "restored ";
inline constexpr std::string_view kStoppedNotice = "stopped ";

// While its disk hangs, a node replies this to a sentinel's PING, so that every kind of sentinel can replace it.
inline constexpr std::string_view kHungDiskError =
    "MISCONF The disk is not responding, so writes are waiting for the AOF.";

}  // namespace holdfast
