// Copies keys and function libraries from a temporary node to the target, or only finds out what that would do.
#pragma once

#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "sentinel/cli/io/restore_target.h"
#include "sentinel/cli/io/temporary_node.h"
#include "sentinel/cli/restore_plan.h"

namespace holdfast::sentinel::cli {

struct CopySettings {
  std::set<int> databases;            // none: all of them
  std::vector<std::string> patterns;  // none: all keys
  OnConflict conflict = OnConflict::keep;
  std::string suffix;
  bool writes = false;
};

// One pass over the keys.
class KeyCopier {
 public:
  KeyCopier(TemporaryNode& source, RestoreTarget& target, CopySettings settings)
      : source_(source), target_(target), settings_(std::move(settings)) {}

  // `expected` is the number of keys that an earlier pass has found, or 0.
  Result<> run(ProgressLine& progress, uint64_t expected);

  // After a failure, these tell what was done until then.
  const RestoreTally& keys() const { return keys_; }
  const RestoreTally& libraries() const { return libraries_; }
  // Returns an estimate of the bytes by which the keys of a preview would increase the target's memory.
  int64_t growth() const { return growth_; }

 private:
  struct Key {
    std::string_view name;
    LiveValue live = LiveValue::absent, beside = LiveValue::absent;
    uint64_t bytes = 0, live_bytes = 0;
    std::string payload{};  // "" if the key has expired
    int64_t expires_ms = 0;
  };
  using Keys = std::vector<Key*>;

  Result<> copy_page(std::vector<Key> page);
  Result<> look_up(std::vector<Key>& page);
  Result<> copy_batch(std::span<Key* const> batch, std::vector<Key>& overtaken);
  Result<> read_values(std::span<Key* const> batch);
  Result<> compare(const Keys& keys, std::string_view suffix, LiveValue Key::* result);
  Result<> write(const Keys& keys, std::vector<Key>& overtaken);
  Result<> copy_libraries();

  void count(const Key& key);
  KeyFate fate(const Key& key) const { return fate_of(settings_.conflict, key.live, key.beside); }
  std::unexpected<Error> refusal(const Key& key, std::string_view error) const;

  TemporaryNode& source_;
  RestoreTarget& target_;
  const CopySettings settings_;
  int database_ = 0;
  int64_t growth_ = 0;
  RestoreTally keys_, libraries_;
};

}  // namespace holdfast::sentinel::cli
