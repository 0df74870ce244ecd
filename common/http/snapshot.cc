#include "common/http/snapshot.h"

#include <nlohmann/json.hpp>

#include "common/base/assert.h"
#include "common/base/text.h"

namespace holdfast::http {
namespace {

std::optional<std::string> percent_decode(std::string_view text, bool plus_is_space) {
  std::string result;
  result.reserve(text.size());
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] == '+' && plus_is_space) {
      result += ' ';
    } else if (text[i] != '%') {
      result += text[i];
    } else {
      const auto byte = parse_hex_byte(text.substr(i + 1, 2));
      if (!byte) return std::nullopt;
      result += *byte;
      i += 2;
    }
  }
  return result;
}

}  // namespace

std::optional<std::string_view> Request::parameter(std::string_view name) const {
  for (const auto& [key, value] : query) {
    if (key == name) return value;
  }
  return std::nullopt;
}

std::optional<Request> parse_target(std::string_view target) {
  if (target.empty() || target.front() != '/') return std::nullopt;
  target = target.substr(0, target.find('#'));
  const size_t question = target.find('?');
  auto path = percent_decode(target.substr(0, question), false);
  if (!path) return std::nullopt;
  Request request;
  request.path = std::move(*path);
  if (question == std::string_view::npos) return request;
  std::string_view query = target.substr(question + 1);
  while (!query.empty()) {
    const size_t end = query.find('&');
    const std::string_view item = query.substr(0, end);
    query = end == std::string_view::npos ? std::string_view() : query.substr(end + 1);
    if (item.empty()) continue;
    const size_t equals = item.find('=');
    auto key = percent_decode(item.substr(0, equals), true);
    auto value = percent_decode(equals == std::string_view::npos ? std::string_view() : item.substr(equals + 1), true);
    if (!key || !value) return std::nullopt;
    request.query.emplace_back(std::move(*key), std::move(*value));
  }
  return request;
}

Response error_response(unsigned status, std::string_view text) {
  const nlohmann::json body = {{"error", text}};
  return {status, std::string(kJson), body.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n"};
}

void Snapshot::add(std::string path, Response response) {
  add(std::move(path), [response = std::move(response)](const Request&) { return response; });
}

void Snapshot::add(std::string path, Handler handler) {
  answers_.paths.insert_or_assign(std::move(path), std::move(handler));
}

void Snapshot::add_prefix(std::string prefix, Handler handler) {
  HOLDFAST_ASSERT(prefix.ends_with('/'));
  answers_.prefixes.insert_or_assign(std::move(prefix), std::move(handler));
}

void Snapshot::add_health_check(std::string path, Handler handler) {
  auto& table = path.ends_with('/') ? health_checks_.prefixes : health_checks_.paths;
  table.insert_or_assign(std::move(path), std::move(handler));
}

void Snapshot::add_live(std::string path, PartsHandler handler) {
  live_.paths.insert_or_assign(std::move(path), std::move(handler));
}

template <class H>
const H* Snapshot::Table<H>::find(Request& request) const {
  if (const auto exact = paths.find(request.path); exact != paths.end()) return &exact->second;
  for (const auto& [prefix, handler] : prefixes) {
    if (!request.path.starts_with(prefix) || request.path.size() == prefix.size()) continue;
    request.rest = request.path.substr(prefix.size());
    return &handler;
  }
  return nullptr;
}

Response Snapshot::answer(Request request) const {
  const Handler* handler = health_checks_.find(request);
  if (handler == nullptr) handler = answers_.find(request);
  return handler == nullptr ? error_response(404, "no such path: " + request.path) : (*handler)(request);
}

Response Snapshot::answer_anonymous(Request request) const {
  if (const Handler* check = health_checks_.find(request)) {
    const unsigned status = (*check)(request).status;
    return {status, std::string(kJson), status == 200 ? "{\"status\":\"ok\"}\n" : "{\"status\":\"unavailable\"}\n"};
  }
  Response refusal = error_response(401, "the password from http-password-file is required, with any user name");
  refusal.headers = {{"WWW-Authenticate", R"(Basic realm="Holdfast", charset="UTF-8")"}};
  return refusal;
}

std::optional<std::vector<Part>> Snapshot::parts(Request request) const {
  const PartsHandler* handler = live_.find(request);
  return handler == nullptr ? std::nullopt : (*handler)(request);
}

}  // namespace holdfast::http
