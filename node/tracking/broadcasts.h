// Clients that want to hear of all changes to keys with their prefixes (CLIENT TRACKING BCAST), and the changes that
// they have not been told yet. Executor thread only.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "common/session/session.h"

namespace holdfast::node {

class Broadcasts {
 public:
  static constexpr uint64_t kNobody = 0;  // as the author of a change: an expiry, an eviction, or several clients

  void add(std::string_view prefix, server::Session& client);  // again: no effect
  void remove(std::string_view prefix, server::Session& client);
  // Do the same for a client that hears for those who have gone. It is told of all changes, unless another client with
  // this prefix has its messages sent there.
  void add_heir(std::string_view prefix, server::Session& heir);
  void remove_heir(std::string_view prefix, server::Session& heir);
  bool empty() const { return prefixes_.empty(); }
  size_t size() const { return prefixes_.size(); }

  // Notes a change by the client with this id. Beyond `most` keys of one prefix the clients will be told to forget
  // everything, which takes no memory.
  void changed(std::string_view key, uint64_t author, size_t most);
  bool any_changed() const { return any_changed_; }
  size_t changed_bytes() const { return changed_bytes_; }  // roughly the memory that the changes take

  // Calls tell(clients, heirs, keys) once for each prefix with changes, and once more for each client that does not want
  // to hear of its own. No keys: everything. Then forgets the changes.
  using Keys = std::vector<std::string_view>;
  using Clients = std::vector<server::Session*>;
  using Tell = std::function<void(const Clients& clients, const Clients& heirs, const Keys&)>;
  void tell(const Tell& tell);
  void forget_changes();

 private:
  struct Prefix {
    std::set<server::Session*> clients, heirs;
    std::map<std::string, uint64_t, std::less<>> changed;  // key and author
    bool too_many = false;
  };
  using Prefixes = std::map<std::string, Prefix, std::less<>>;
  template <class Visit>
  void for_each_of(std::string_view key, Visit&& visit);
  Prefix& at(std::string_view prefix);
  void drop_if_unused(Prefixes::iterator prefix);
  static Clients heirs_left_out(const Prefix& prefix);
  static void tell_prefix(const Prefix& prefix, const Tell& tell);

  Prefixes prefixes_;
  std::map<size_t, size_t> lengths_;  // of the prefixes, and how many have it
  bool any_changed_ = false;
  size_t changed_bytes_ = 0;
};

}  // namespace holdfast::node
