// Long arguments of a request that is being received. They are not received among the others but into memory of their
// own, in which they can stay as values.
//
// Belongs to a parser and its input. When the parser needs more, begin() looks whether it waits for a long argument; from
// then on the next bytes go to room(), and received() gives the argument to the parser when it is whole.
#pragma once

#include <cstddef>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "common/memory/mutable_text.h"
#include "common/resp/request_parser.h"

namespace holdfast::resp {

class LongArguments {
 public:
  // An argument stays in the input, and is copied several times, if more of it than this has come. So no read takes more.
  static constexpr size_t kReadAtOnce = size_t{1} << 20;

  // `input` is what the parser got last. Returns how many bytes at its end belong to the argument: they are copied, and
  // the caller drops them.
  size_t begin(const RequestParser& parser, std::string_view input);
  bool receiving() const { return missing_ > 0; }
  std::span<char> room();
  void received(size_t count, RequestParser& parser);

  bool empty() const { return texts_.empty(); }
  size_t bytes() const;                                      // received so far
  size_t whole_bytes() const;                                // of the arguments that are whole, with their line ends
  size_t memory_bytes() const;                               // of all that no value has taken over
  std::span<memory::MutableText> texts() { return texts_; }  // for a TextOffer
  void clear();                                              // after the request

  // Calls visit(bytes) for the pieces of the whole request; `rest` is what the input has of it.
  template <class Visit>
  void for_each_piece(std::string_view rest, Visit&& visit) const {
    size_t from = 0;
    for (const Place& place : places_) {
      visit(rest.substr(from, place.at - from));
      visit(place.argument);
      visit(std::string_view("\r\n"));
      from = place.at;
    }
    if (from < rest.size()) visit(rest.substr(from));
  }

 private:
  struct Place {
    size_t at;  // in what the input has of the request
    std::string_view argument;
  };
  std::vector<memory::MutableText> texts_;
  std::vector<Place> places_;  // of those that are whole
  size_t begins_at_ = 0;       // the place of the one that is received
  size_t missing_ = 0;         // bytes of it, with its line end
};

}  // namespace holdfast::resp
