#include "node/io/persistence/file_claims.h"

#include <algorithm>
#include <utility>

#include "common/log/log.h"

namespace holdfast::node {

Result<> FileClaims::claim(Claim& present, const std::string& path, const std::string& what, std::string_view option) {
  if (present.path == path) return {};
  Claim next{.path = path, .lock = nullptr};
  const auto ours = std::ranges::find_if(old_, [&](const auto& lock) { return lock->path() == path; });
  if (ours != old_.end()) {
    next.lock = std::move(*ours);
    old_.erase(ours);
  } else if (auto lock = NameLock::take(path, owner_())) {
    next.lock = std::move(*lock);
  } else if (lock.error().code == NameLock::kTaken) {
    return fail("{} belongs to another node that is running ({}). Give this one a `dir` or `{}` of its own", what,
                lock.error().text, option);
  } else {
    log::notice("Can't lock {}, so another node could use the same files unnoticed: {}", what, lock.error().text);
  }
  if (present.lock) old_.push_back(std::move(present.lock));
  present = std::move(next);
  return {};
}

}  // namespace holdfast::node
