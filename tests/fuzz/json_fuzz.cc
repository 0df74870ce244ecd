// Fuzzes JSON text and paths, without a node.
#include "node/json/parser.h"
#include "node/json/path/path.h"
#include "node/json/text.h"
#include "tests/fuzz/fuzz_targets.h"

namespace holdfast::fuzz {
namespace {

namespace json = node::json;

std::string printed(json::View value) {
  std::string text;
  json::append_text(text, value);
  if (text.size() != json::text_size(value)) throw Finding("the predicted size of the text is wrong");
  return text;
}

std::string printed_with(json::View value, json::Spacing spacing) {
  std::string text;
  json::append_spaced_text(text, value, spacing);
  return text;
}

// Checks that the value is at its location. Returns a path that names that location.
std::string normalized_path(json::View root, const json::Matches& matches, size_t match) {
  std::string path = "$";
  json::View value = root;
  for (const json::Position position : matches.location(match)) {
    if (!value.is_container() || position >= value.size()) throw Finding("a location does not exist");
    const json::Child child = *value.children(position);
    path += value.kind() == json::Kind::array ? fmt::format("[{}]", position) : fmt::format("[\"{}\"]", child.name);
    value = child.value;
  }
  if (value.bytes() != matches.value(match).bytes()) throw Finding("a match is not at its location");
  return path;
}

void check_matches(json::View root, const json::Path& path, const Result<json::Matches>& matches) {
  if (path.is_singular() && (!matches || matches->size() > 1))
    throw Finding("a singular path fails or has several matches");
  for (size_t i = 0; matches && i < matches->size(); i += 1 + i / 4) {
    const std::string text = normalized_path(root, *matches, i);
    const Result<json::Path> direct = json::Path::parse(text);
    if (!direct) throw Finding(text + " is refused");
    const json::Matches again = direct->select(root).value();
    if (again.size() != 1 || again.location(0) != matches->location(i)) throw Finding(text + " selects another value");
  }
}

}  // namespace

void fuzz_json(std::string_view input) {
  const Result<json::Document> document = json::parse(input);
  const auto read = [&, size = 1 + input.size() % 41](const json::TakePiece& take) {
    for (size_t at = 0; at < input.size(); at += size) take(std::string(input.substr(at, size)));
  };
  const Result<json::Document> in_pieces = json::parse_pieces(read, json::kMaxClientDepth);
  if ((document ? printed(document->root()) : "") != (in_pieces ? printed(in_pieces->root()) : "")) {
    throw Finding("the result differs when the text is parsed in pieces");
  }
  if (!document) return;
  const json::View root = document->root();
  if (root.depth() > json::kMaxClientDepth) throw Finding("the document is too deep");
  const std::string text = printed(root);
  if (!json::is_utf8(text)) throw Finding("the text is not UTF-8");
  if (printed_with(root, {}) != text) throw Finding("the text differs with empty spacing");
  for (const std::string& spelling : {text, printed_with(root, {"\t", "\n", " "})}) {
    const Result<json::Document> again = json::parse(spelling);
    if (!again) throw Finding("the printed text is refused: " + again.error().text);
    if (printed(again->root()) != text || !json::equal(root, again->root()))
      throw Finding("printing changes the value");
  }
}

void fuzz_paths(std::string_view input) {
  const size_t newline = input.find('\n');
  const Result<json::Path> path = json::Path::parse(newline == input.npos ? input : input.substr(newline + 1));
  if (!path) return;
  Result<json::Document> document = json::parse(input.substr(0, newline));
  if (!document) document = json::parse(R"({"a":[1,-2.5,"b",[null,{}],{"a":true,"b":"é\n"}],"b":{"a":"[a-c]+"}})");
  const json::View root = document->root();
  check_matches(root, *path, path->select(root));
  if (!path->is_root()) check_matches(root, *path, path->select_parents(root));
}

}  // namespace holdfast::fuzz
