// The messages by which a node has its sentinels read its INFO immediately. It publishes them on kHelloChannel.
// redis-sentinel ignores them, because they do not have the eight fields of a hello.
#pragma once

#include <string_view>

namespace holdfast {

inline constexpr std::string_view kRecordNotice = "strict ";       // followed by the new record or state
inline constexpr std::string_view kReplicaNotice = "new-replica";  // a replica has connected, or has begun to hold

}  // namespace holdfast
