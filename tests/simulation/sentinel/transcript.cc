#include "tests/simulation/sentinel/transcript.h"

#include <fmt/format.h>

#include "common/hello/hello.h"

namespace holdfast::simulation {

namespace {

using sentinel::Request;

bool is_left_out(const Request& request) {
  return request.kind == Request::Kind::ping || request.kind == Request::Kind::info ||
         request.kind == Request::Kind::ask_configuration;
}

std::string text_of(const Request& request) {
  std::string text;
  for (const auto& command : commands_of(request)) {
    if (!text.empty()) text += ';';
    for (const std::string& word : command) text += (text.empty() ? "" : " ") + word;
  }
  return text;
}

}  // namespace

void Transcript::add(Instant now, std::string line) {
  for (const auto& [id, name] : names_) {
    for (size_t at = 0; (at = line.find(id, at)) != std::string::npos;) line.replace(at, id.size(), name);
  }
  text_ += fmt::format("{:>5} ms  {}\n", count_ms(now - start_), line);
}

void Transcript::happened(Instant now, std::string_view text) { add(now, std::string(text)); }

void Transcript::said(Instant now, const std::string& from, const std::string& to, const Request& request) {
  if (is_left_out(request)) return;
  if (request.kind == Request::Kind::publish_hello) {
    const auto hello = parse_hello(request.text);
    if (!hello || hello->config_epoch == 0 || !told_.insert({from, to}).second) return;
  }
  add(now, fmt::format("{} -> {}: {}", from, to, text_of(request)));
}

void Transcript::answered(Instant now, const std::string& from, const std::string& to,
                          const std::vector<sentinel::Reply>& replies) {
  using Type = sentinel::Reply::Type;
  if (replies.size() != 1 || replies[0].type != Type::array) return;
  std::string text;
  for (const sentinel::Reply& element : replies[0].elements) {
    text += (text.empty() ? "" : ", ") +
            (element.type == Type::integer ? fmt::format("{}", element.integer) : element.text);
  }
  add(now, fmt::format("{} answers {}: [{}]", from, to, text));
}

}  // namespace holdfast::simulation
