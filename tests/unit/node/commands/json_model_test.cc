// Compares writes that have repeated and nested matches with recursive edits of a simple tree.
#include <algorithm>

#include "tests/unit/node/commands/json_fixture.h"

namespace holdfast::node {
namespace {

struct JsonTree {
  enum Type : uint8_t { number, string, array, object };
  Type type = number;
  size_t value = 0;  // or the length of the string
  std::vector<JsonTree> children = {};
  char name = 0;  // as a member
  bool selected = false;

  std::string text() const {
    if (type == number) return std::to_string(value);
    if (type == string) return '"' + std::string(value, 'x') + '"';
    std::string out(1, type == array ? '[' : '{');
    for (const JsonTree& child : children) {
      if (out.size() > 1) out += ',';
      if (type == object) out += {'"', child.name, '"', ':'};
      out += child.text();
    }
    return out + (type == array ? ']' : '}');
  }

  void select(std::span<const std::string_view> segments) {
    selected |= segments.empty();
    if (segments.empty()) return;
    const std::string_view segment = segments[0];
    for (size_t i = 0; i < children.size(); ++i) {
      const char label = type == object ? children[i].name : static_cast<char>('0' + std::min<size_t>(i, 9));
      if (segment.contains('*') || segment.contains(label)) children[i].select(segments.subspan(1));
      if (segment.starts_with("..")) children[i].select(segments);
    }
  }

  void become(Type new_type, size_t new_value = 0) { *this = {new_type, new_value, {}, name}; }

  void merge() {
    if (type != object) become(object);
    std::erase_if(children, [](const JsonTree& child) { return child.name == 'a'; });
    auto member = std::ranges::find(children, 'b', &JsonTree::name);
    if (member == children.end()) member = children.insert(member, {.name = 'b'});
    if (member->type != object) member->become(object);
  }

  void apply(std::string_view command) {
    if (command == "DEL") std::erase_if(children, [](const JsonTree& child) { return child.selected; });
    for (JsonTree& child : children) child.apply(command);
    if (!std::exchange(selected, false)) return;
    if (command == "SET") become(array);
    if (command == "MERGE") merge();
    if (command == "CLEAR" && type != string) become(type);
    if (command == "NUMINCRBY" && type == number) value += 300;
    if (command == "STRAPPEND" && type == string) value += 2;
    if (type != array) return;
    if (command == "ARRAPPEND") children.push_back({number, 5});
    if (command == "ARRINSERT") children.insert(children.begin(), {{number, 5}, {array}});
    if (command == "ARRTRIM" && children.size() > 3) children.resize(3);
    if ((command == "ARRPOP" || command == "ARRTRIM") && !children.empty()) children.erase(children.begin());
  }
};

class JsonWriteModel : public testing::JsonTest {
 protected:
  // The long strings make containers cross the size at which they are no longer packed.
  JsonTree random_tree(size_t depth) {
    JsonTree tree{static_cast<JsonTree::Type>(depth >= 3 ? 2 + random.below(2) : random.below(depth == 0 ? 2 : 4))};
    tree.value = random.below(random.below(8) == 0 ? 5000 : 100);
    const size_t count = tree.type >= JsonTree::array ? random.below(6) : 0;
    for (size_t i = 0; i < count; ++i) tree.children.emplace_back(random_tree(depth - 1)).name = "cabde"[i];
    return tree;
  }
};

TEST_F(JsonWriteModel, EachSelectedValueIsEditedOnceFromTheInsideOut) {
  constexpr std::string_view kSegments[] = {".*", "..*", "..a", "[*,*]", "[2,0,2,'b']", "..[1,'b',0,'a']"};
  constexpr std::pair<std::string_view, std::string_view> kWrites[] = {
      {"DEL", ""},         {"SET", " [] XX"},        {"MERGE", R"( {"a":null,"b":{}})"},
      {"CLEAR", ""},       {"NUMINCRBY", " 300"},    {"STRAPPEND", R"( "xx")"},
      {"ARRAPPEND", " 5"}, {"ARRINSERT", " 0 5 []"}, {"ARRTRIM", " 1 2"},
      {"ARRPOP", " 0"}};
  for (int round = 0; round < 400; ++round) {
    JsonTree tree = random_tree(4);
    const std::string original = tree.text();
    store(original);
    run("COPY k copy REPLACE");
    for (int step = 0; step < 5 && !tree.children.empty(); ++step) {
      std::vector<std::string_view> segments(1 + random.below(3));
      for (std::string_view& segment : segments) segment = kSegments[random.below(std::size(kSegments))];
      const std::string path = fmt::format("${}", fmt::join(segments, ""));
      const auto& [name, arguments] = kWrites[random.below(std::size(kWrites))];
      SCOPED_TRACE(fmt::format("round {}: {} {}", round, name, path));
      ASSERT_TRUE(unchanged("JSON.MSET k $.new 1 k " + path + " 2 k $[99] 3").starts_with('-'));
      send(fmt::format("JSON.{} k {}{}", name, path, arguments));
      tree.select(segments);
      tree.apply(name);
      ASSERT_EQ(document(), tree.children.empty() ? "$-1|" : tree.text());
    }
    ASSERT_EQ(text_of("JSON.GET copy"), original);
  }
}

}  // namespace
}  // namespace holdfast::node
