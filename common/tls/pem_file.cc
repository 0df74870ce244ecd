#include "common/tls/pem_file.h"

#include <fmt/format.h>
#include <openssl/bio.h>
#include <openssl/err.h>

#include <array>
#include <memory>

#include "common/base/text.h"
#include "common/tls/errors.h"

namespace holdfast::tls {

namespace {

struct Contents {
  bool empty = true;
  bool has_wanted = false;
  std::string other;  // what else it has, such as "private key"
};

// A block begins with a line such as "-----BEGIN EC PRIVATE KEY-----".
Contents contents_of(const std::string& file, std::string_view wanted) {
  constexpr std::string_view kBegin = "-----BEGIN ", kEnd = "-----";
  Contents found;
  const std::unique_ptr<BIO, decltype(&BIO_free)> text(BIO_new_file(file.c_str(), "r"), &BIO_free);
  std::array<char, 256> line;
  while (text != nullptr && BIO_gets(text.get(), line.data(), line.size()) > 0) {
    found.empty = false;
    const std::string_view words(line.data());
    const size_t begin = words.find(kBegin);
    if (begin == std::string_view::npos) continue;
    const std::string_view rest = words.substr(begin + kBegin.size());
    const std::string kind = to_lower(rest.substr(0, rest.find(kEnd)));
    if (kind.ends_with(wanted)) {
      found.has_wanted = true;
    } else {
      found.other = kind;
    }
  }
  ERR_clear_error();
  return found;
}

}  // namespace

std::string why_unreadable(const std::string& file, std::string_view wanted) {
  const unsigned long code = ERR_peek_error();
  const std::string reason = take_errors();
  if (ERR_SYSTEM_ERROR(code) || ERR_GET_LIB(code) == ERR_LIB_SSL) return reason;  // the file is not at fault
  const Contents contents = contents_of(file, wanted);
  if (contents.empty) return "it is empty";
  if (contents.has_wanted) return fmt::format("its {} is damaged or truncated ({})", wanted, reason);
  if (contents.other.empty()) return "it is not in PEM format";
  return fmt::format("it has no {}, only: {}", wanted, contents.other);
}

}  // namespace holdfast::tls
