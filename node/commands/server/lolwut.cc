// LOLWUT: draws a random picture and shows the version.
#include <algorithm>

#include "common/base/random.h"
#include "common/base/version.h"
#include "node/commands/support/arguments.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

constexpr int64_t kWidest = 200;
constexpr int64_t kTallest = 60;

// Draws a maze: a random diagonal in each cell.
std::string labyrinth(RandomSource& random, int64_t width, int64_t height) {
  std::string picture;
  for (int64_t row = 0; row < height; ++row) {
    for (int64_t column = 0; column < width; ++column) picture += random.next() % 2 == 0 ? "\u2571" : "\u2572";
    picture += '\n';
  }
  return picture;
}

// LOLWUT [VERSION <version>] [<width> [<height>]]
void lolwut(Call& call) {
  size_t next = 1;
  if (call.argc() >= 3 && iequals(call.args[1], "VERSION")) {
    if (!read_integer(call, call.args[2])) return;
    next = 3;
  }
  const auto size = [&](int64_t usual, int64_t most) {
    const auto given = next < call.argc() ? parse_int64(call.args[next++]) : std::nullopt;
    return std::clamp<int64_t>(given.value_or(usual), 1, most);
  };
  const int64_t width = size(66, kWidest);
  const int64_t height = size(8, kTallest);
  call.reply.verbatim(labyrinth(call.node.random(), width, height) +
                      fmt::format("\nA way through is not promised. Redis ver. {}\n", reported_version()));
}

using namespace command;  // flags

constexpr CommandRow kLolwutRows[] = {
    {{.name = "lolwut", .arity = -1, .flags = kReadonly | kFast, .group = "server", .since = "5.0.0"}, lolwut},
};

constexpr std::string_view kLolwutReference = R"(
lolwut [VERSION version]
  Draws a picture and shows the version
)";

}  // namespace

void add_lolwut_commands(CommandTable& table) { table.add(kLolwutRows, kLolwutReference); }

}  // namespace holdfast::node
