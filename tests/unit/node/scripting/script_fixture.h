// An interpreter whose commands are faked: scripts go in, replies come out as RESP text with '|' for each line's end.
#pragma once

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "common/resp/writer.h"
#include "node/scripting/script_cache.h"

namespace holdfast::node::scripting::testing {

class FakeCommands final : public Commands {
 public:
  std::string_view call(Words words, int protocol) override {
    std::string line;
    for (const std::string_view word : words) line += (line.empty() ? "" : " ") + std::string(word);
    calls.push_back(line);
    protocols.push_back(protocol);
    reply = answer ? answer(line) : next_reply;
    return reply;
  }
  std::optional<bool> permits(Words words) override {
    if (words[0] == "unknown") return std::nullopt;
    return words[0] == "get";
  }
  void propagate_to(bool log, bool replicas) override {
    reach = std::string(log ? "log" : "") + (replicas ? "replicas" : "");
  }
  void log(LogLevel level, std::string_view text) override {
    logged = std::to_string(static_cast<int>(level)) + std::string(text);
  }

  const char* tick() override { return on_tick ? on_tick() : nullptr; }

  std::function<const char*()> on_tick;
  std::string next_reply = "+OK\r\n";
  std::function<std::string(const std::string&)> answer;
  std::vector<std::string> calls;
  std::vector<int> protocols;
  std::string reply, reach, logged;
};

class ScriptTest : public ::testing::Test {
 protected:
  std::string run(std::string_view text, std::vector<std::string_view> keys = {},
                  std::vector<std::string_view> arguments = {}) {
    const auto script = scripts.evaluate(text);
    if (!script) return script.error().text;
    std::string out;
    resp::Writer reply(out, client_protocol);
    interpreter.run(**script, {keys, arguments}, commands, reply);
    std::string shown;
    for (const char c : out) {
      if (c == '\n') shown += '|';
      if (c != '\r' && c != '\n') shown += c;
    }
    return shown;
  }
  // The error without what names the script.
  std::string error(std::string_view text) {
    const std::string reply = run(text);
    return reply.substr(0, reply.find(" script: "));
  }

  SeededRandom random{1};
  uint64_t evictions = 0;
  ScriptCache scripts{random, evictions};
  Interpreter& interpreter = scripts.interpreter();
  FakeCommands commands;
  int client_protocol = 2;
};

}  // namespace holdfast::node::scripting::testing
