// A node for the tests of the JSON commands, whose usual key is `k`.
#pragma once

#include "tests/unit/node/commands/node_fixture.h"

namespace holdfast::node::testing {

class JsonTest : public NodeTest {
 protected:
  // Splits the line only at spaces, so that JSON needs no quoting.
  std::string send(std::string_view line) {
    node.handle(client, split(line, ' '));
    return shown(std::exchange(client.reply().buffer(), {}));
  }
  // Returns the contents of a bulk string, or any other reply as it is.
  std::string text_of(std::string_view line) {
    const std::string reply = send(line);
    if (!reply.starts_with('$') || reply == "$-1|") return reply;
    const size_t start = reply.find('|') + 1;
    EXPECT_EQ(std::stoul(reply.substr(1)), reply.size() - start - 1);
    return reply.substr(start, reply.size() - start - 1);
  }
  void store(const std::string& text) {
    ASSERT_EQ(send("JSON.SET k $ " + text), "+OK|");
    effects();
  }
  std::string document() { return text_of("JSON.GET k"); }

  // Returns the reply of a command that must neither change nor propagate anything.
  std::string unchanged(std::string_view line) {
    const std::string before = document();
    const int64_t changes = node.keys().changes();
    effects();
    const std::string reply = send(line);
    EXPECT_TRUE(document() == before && node.keys().changes() == changes && effects().empty()) << line.substr(0, 80);
    return reply;
  }

  static std::string array_of(size_t count, std::string_view element) {
    return fmt::format("[{}]", fmt::join(std::vector(count, element), ","));
  }
  static std::string string_of(size_t length) { return '"' + std::string(length, 'x') + '"'; }
  static std::string nested(size_t depth) { return std::string(depth, '[') + std::string(depth, ']'); }
};

}  // namespace holdfast::node::testing
