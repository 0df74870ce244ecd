// Writes JSON values into replies.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "node/commands/json/selection.h"
#include "node/json/text.h"

namespace holdfast::node::json_commands {

// Writes the compact text as a bulk string.
void write_text(resp::Writer& reply, View value);
// Writes a value with the types of RESP, as JSON.RESP does.
void write_resp(resp::Writer& reply, View value);
// Does the same as valkey-json, which has an array for each member, and no types of RESP3.
void write_valkey_resp(resp::Writer& reply, View value);
void write_unescaped(resp::Writer& reply, std::string_view escaped);

// Prints bulk strings of JSON text straight into the reply's buffer, up to the limit on replies.
class TextReply {
 public:
  explicit TextReply(Call& call, json::Spacing spacing = {});

  // These enclose a bulk string with values of the document `root`.
  void begin_bulk(View root);
  void end_bulk();

  // Prints the first match of a legacy path, which must have one, or else an array of all matches.
  Result<> print(const Selection& selection);

  // These print a container around selections.
  void open(char bracket);
  void begin_member(std::string_view name);
  Result<> close(char bracket);

  // Removes all that was written since this object was constructed, and returns `error`.
  std::unexpected<Error> abandon(const Error& error);

 private:
  void begin_element();
  void break_line();
  Result<> print_value(View value);
  Result<> check_spacing(const Selection& selection);
  Result<> check_size(size_t more = 0);

  Call& call_;
  std::string& out_;
  const json::Spacing spacing_;
  const size_t reply_start_;
  size_t bulk_start_ = 0;
  size_t limit_ = 0;                // on the size of `out_`
  std::optional<View> unmeasured_;  // the document, until its size has been added to `limit_`
  size_t level_ = 0;
  bool empty_ = true;  // The innermost open container has no element yet.
};

}  // namespace holdfast::node::json_commands
