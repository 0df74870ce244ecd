// Changes to the site state, as the body of a stream record or the value of an RDB auxiliary field.
//
// A state record has a kind, then the clock or the whole SiteState, and then the metadata of any number of keys. Each key
// lists some of its cells and ends with its header. A snapshot consists of one state record of the kind `reset`,
// followed by others with the metadata; a large key may be spread over several of them.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "common/base/result.h"
#include "node/sites/site_state.h"
#include "node/sites/site_store.h"

namespace holdfast::node::sites {

// A saved state that ends after its format. 0.6.0 puts it into the stream and the AOF, and it changes nothing.
inline constexpr std::string_view kFormatMark = "\x02";

class StateRecordWriter {
 public:
  enum class Kind : uint8_t {
    clock = 0,  // Of the SiteState, only the clock has changed.
    state = 1,
    reset = 2,  // The SiteState replaces any earlier one, whose metadata is dropped.
  };

  void state_changed();
  void state_replaced();
  // A key's cells must be followed by its header. Empty bytes remove an entry.
  void add_cell(Key key, Cell cell, std::string_view bytes);
  void add_header(Key key, std::string_view bytes);

  bool empty() const { return kind_ == Kind::clock && keys_.empty(); }
  // Returns the state record, which is valid until the next call, and begins another.
  std::string_view finish(const SiteState& state);

 private:
  Kind kind_ = Kind::clock;
  bool within_key_ = false;
  std::string keys_;
  std::string finished_;
};

// Applies a state record from the primary or from a file. Fails without changing anything if it is malformed, or if it
// continues a state that this node does not have; a replica then needs a full sync.
Result<> apply_state_record(std::string_view record, SiteState& state, SiteStore& store);

// An announcement of the time travels like a state record with a kind of its own, but changes no site state.
std::string encode_announcement(WallTime time);
std::optional<WallTime> parse_announcement(std::string_view record);

}  // namespace holdfast::node::sites
