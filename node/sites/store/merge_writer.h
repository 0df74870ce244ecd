// Writes the net result of a merge to one key, propagates it as ordinary commands, and publishes its keyspace events.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <string_view>

#include "node/sites/store/staged_key.h"

namespace holdfast::node {

class Keyspace;
class Node;

class MergeWriter {
 public:
  // The keyspace must ignore expiries, and the effects must be held.
  MergeWriter(Node& node, ListPositions& positions, std::string_view key, const StagedKey& staged);

  // Afterwards, neither this object nor the staged key can be used.
  void write();

 private:
  // The commands and events for the elements of a type.
  struct Vocabulary {
    uint32_t event_class;
    std::string_view write_command, write_event, removal_command, removal_event;
  };

  void mark_access();
  void erase();
  void write_string();
  void write_document();
  void write_elements();
  template <class Type>
  void write_collection(const Vocabulary& vocabulary);
  void write_list();
  void write_expiry();
  void notify_expiry();

  bool must_write(const StagedKey::Element& element) const;
  void propagate_elements(std::string_view command, bool written);
  void propagate(std::initializer_list<std::string_view> arguments);
  void notify(uint32_t event_class, std::string_view event);

  Node& node_;
  Keyspace& keys_;
  ListPositions& positions_;
  const int db_;
  const std::string_view key_;
  const StagedKey& staged_;
  bool exists_;                            // The old value is still in the keyspace.
  std::optional<WallTime> old_expiry_;     // as subscribers know it
  std::optional<WallTime> stored_expiry_;  // as the keyspace and the replicas have it
  bool rebuilds_ = false;                  // The staged elements make up a new value.
  bool adds_ = false, removes_ = false;    // compared with the old value
};

}  // namespace holdfast::node
