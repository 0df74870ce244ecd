// The sentinels that watch this node: those whose hellos came on connections that are still open. Pure.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "common/base/run_id.h"
#include "common/hello/hello.h"
#include "common/quorum/identity.h"
#include "common/time/clock.h"

namespace holdfast::node {

class WatchingSentinels {
 public:
  static constexpr Seconds kSilence{5};  // sentinels send a request at least once a second

  struct Sentinel {
    RunId id;
    Endpoint address;
    uint64_t connection = 0;
    uint64_t config_epoch = 0;  // of its last hello
    std::string name;           // under which it monitors this node
  };

  // `connection`: the id of the client that published the hello.
  void heard(uint64_t connection, const Hello& hello) {
    if (sentinels_.size() >= kMax && !sentinels_.contains(connection)) return;
    sentinels_[connection] = {hello.run_id, hello.sentinel, connection, hello.config_epoch,
                              hello.primary_name.substr(0, Identity::kLongestName)};
  }
  void closed(uint64_t connection) {
    if (!sentinels_.empty()) sentinels_.erase(connection);
  }

  const std::map<uint64_t, Sentinel>& by_connection() const { return sentinels_; }
  // Returns each sentinel once, however many groups it knows this node by, with its newest connection.
  std::vector<Sentinel> all() const {
    std::vector<Sentinel> found;
    for (const auto& [connection, sentinel] : sentinels_) {
      const auto known = [&](const Sentinel& other) { return other.id == sentinel.id; };
      const auto older = std::ranges::find_if(found, known);
      older == found.end() ? found.push_back(sentinel) : void(*older = sentinel);
    }
    return found;
  }

 private:
  static constexpr size_t kMax = 256;  // anybody may publish hellos

  std::map<uint64_t, Sentinel> sentinels_;
};

}  // namespace holdfast::node
