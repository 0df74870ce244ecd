#include "node/scripting/script_header.h"

#include "common/base/split_args.h"
#include "common/base/text.h"

namespace holdfast::node::scripting {

Result<ScriptHeader> parse_header(std::string_view source) {
  ScriptHeader header;
  if (!source.starts_with("#!")) return header;
  header.length = source.find('\n');
  if (header.length == std::string_view::npos) return fail("ERR Invalid script shebang");
  const auto words = split_args(source.substr(0, header.length));
  if (!words || words->empty()) return fail("ERR Invalid engine in script shebang");
  if (!iequals(words->front(), "#!lua")) return fail("ERR Unexpected engine in script shebang: {}", words->front());
  header.flags.declared = true;
  for (size_t i = 1; i < words->size(); ++i) {
    const std::string_view option = (*words)[i];
    if (!option.starts_with("flags=")) return fail("ERR Unknown lua shebang option: {}", option);
    for (const std::string_view name : split(option.substr(6), ',')) {
      if (!name.empty() && !header.flags.set(name)) return fail("ERR Unexpected flag in script shebang: {}", name);
    }
  }
  return header;
}

}  // namespace holdfast::node::scripting
