#include "common/base/append_format.h"

#include <iterator>

namespace holdfast {

void append_vformat(std::string& text, fmt::string_view format, fmt::format_args arguments) {
  fmt::vformat_to(std::back_inserter(text), format, arguments);
}

}  // namespace holdfast
