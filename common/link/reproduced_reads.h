// Keeps the large replies of reads out of the replication stream and the AOF. A receipt carries the request instead, and
// each node executes it when it applies the receipt. At that position, all nodes have the same data. Pure.
//
// Executing the read only when the client resumes would be wrong, even if the client has not changed its keys. After
// `GET data` and `DEL lock`, the client would see what the next holder of the lock has written.
#pragma once

#include <cstddef>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "common/link/wire.h"

namespace holdfast::link {

// A reply that a read-only request may produce again.
struct Read {
  static constexpr size_t kMinBytes = 128;  // smaller replies are cheaper to record

  size_t at = 0, bytes = 0;  // where it lies; pushes may follow the reply within this range
  std::string request;       // in the form that Reproduce takes
};

// Executes a request on the current data without side effects. Returns the reply, which is valid until the next call, or
// an empty text if it cannot execute the request.
using Reproduce = std::function<std::string_view(std::string_view request)>;

// The frames of a receipt, with requests in place of some replies. It precedes that receipt, which then has no frames.
struct AbridgedFrames {
  LinkId link = 0;
  uint64_t last = 0;    // as in the receipt
  bool logged = false;  // the AOF gets the receipt
  std::string_view parts;
};

// Appends the abridged frames of a receipt, leaving out the replies that `reproduce` returns byte for byte. Returns false
// if there is no such reply, and the appended text is then useless. The positions of `reads` refer to the receipt's frames.
bool put_abridged(std::string& to, const Receipt& receipt, bool logged, std::span<const Read> reads,
                  const Reproduce& reproduce);
std::optional<AbridgedFrames> parse_abridged(std::string_view text);

// Applies both records, in the order of the stream.
class ReceiptAssembler {
 public:
  // Restores the frames for the next receipt. They count as not recorded if they are malformed, or if a reply differs
  // from the primary's in more than the order of its elements.
  void restore(const AbridgedFrames& abridged, const Reproduce& reproduce);
  // Parses a receipt and adds the restored frames if they belong to it. `storage` must outlive the result.
  std::optional<Receipt> assemble(std::string_view text, std::string& storage);

 private:
  LinkId link_ = 0;
  uint64_t last_ = 0;
  std::string frames_;
};

}  // namespace holdfast::link
