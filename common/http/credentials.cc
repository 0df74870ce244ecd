#include "common/http/credentials.h"

#include <openssl/evp.h>

#include "common/base/text.h"

namespace holdfast::http {

namespace {

std::optional<std::string> decode_base64(std::string_view text) {
  const size_t padding = text.ends_with("==") ? 2 : text.ends_with('=') ? 1 : 0;
  if (text.empty() || text.size() % 4 != 0 || text.substr(0, text.size() - padding).contains('=')) return std::nullopt;
  std::string bytes(text.size() / 4 * 3, '\0');
  const int size = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                   reinterpret_cast<const unsigned char*>(text.data()), static_cast<int>(text.size()));
  if (size != static_cast<int>(bytes.size())) return std::nullopt;
  bytes.resize(bytes.size() - padding);  // OpenSSL decodes the padding as zeros
  return bytes;
}

}  // namespace

std::optional<std::string> password_in(std::string_view authorization) {
  const size_t space = authorization.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  const std::string_view scheme = authorization.substr(0, space), value = trim(authorization.substr(space));
  if (iequals(scheme, "Bearer")) return std::string(value);
  if (!iequals(scheme, "Basic")) return std::nullopt;
  const auto pair = decode_base64(value);
  if (!pair || !pair->contains(':')) return std::nullopt;
  return pair->substr(pair->find(':') + 1);
}

}  // namespace holdfast::http
