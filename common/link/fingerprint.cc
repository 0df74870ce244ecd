#include "common/link/fingerprint.h"

#include "common/base/text.h"
#include "common/link/encoding.h"
#include "common/resp/request_parser.h"

namespace holdfast::link {

namespace {

Fingerprint extended(Fingerprint hash, std::span<const std::string_view> request) {
  const auto mix = [&](uint64_t value) {
    hash = (hash ^ value) * 0x9e3779b97f4a7c15U;
    hash ^= hash >> 32U;
  };
  mix(request.size());
  for (std::string_view argument : request) {
    mix(argument.size());
    for (; argument.size() >= sizeof hash; argument.remove_prefix(sizeof hash)) mix(Reader(argument).word());
    for (const char byte : argument) mix(static_cast<uint8_t>(byte));
  }
  return hash;
}

}  // namespace

Fingerprint Fingerprinter::of(std::span<const std::string_view> request) const {
  return extended(iequals(request[0], "exec") ? transaction_.value_or(0) : 0, request);
}

void Fingerprinter::advance(std::span<const std::string_view> request) {
  if (iequals(request[0], "multi")) {
    transaction_ = 0;
  } else if (iequals(request[0], "exec") || iequals(request[0], "discard")) {
    transaction_.reset();
  } else if (transaction_) {
    transaction_ = extended(*transaction_, request);
  }
}

std::optional<Fingerprint> fingerprint_at(std::string_view input, size_t offset) {
  Fingerprinter fingerprinter;
  resp::RequestParser parser;
  for (size_t at = 0; at <= offset; at += parser.consumed()) {
    if (parser.parse(input.substr(at), {}) != resp::RequestParser::Status::request) break;
    if (parser.args().empty()) continue;
    if (at == offset) return fingerprinter.of(parser.args());
    fingerprinter.advance(parser.args());
  }
  return std::nullopt;
}

}  // namespace holdfast::link
