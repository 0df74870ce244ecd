#include "common/command/command_replies.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <initializer_list>
#include <utility>

#include "common/command/argument_notation.h"
#include "common/command/built_in_modules.h"

namespace holdfast::command {

namespace {

// Finds a command by the name that COMMAND's subcommands accept: "get" or "config|get".
const CommandInfo* find(const Commands& commands, std::string_view name) {
  const size_t bar = name.find('|');
  for (const CommandInfo* info : commands) {
    if (!iequals(info->name, name.substr(0, bar))) continue;
    if (bar == std::string_view::npos) return info;
    for (const CommandInfo* child : info->subcommands) {
      if (iequals(child->name, name)) return child;
    }
    return nullptr;
  }
  return nullptr;
}

void write_begin_search(const KeyRange& range, resp::Writer& reply) {
  reply.bulk("begin_search");
  reply.map(2);
  reply.bulk("type");
  if (range.find == KeyRange::Find::unknown) {
    reply.bulk("unknown");
    reply.bulk("spec");
    return reply.map(0);
  }
  if (range.keyword.empty()) {
    reply.bulk("index");
    reply.bulk("spec");
    reply.map(1);
    reply.bulk("index");
  } else {
    reply.bulk("keyword");
    reply.bulk("spec");
    reply.map(2);
    reply.bulk("keyword");
    reply.bulk(range.keyword);
    reply.bulk("startfrom");
  }
  reply.integer(range.first);
}

void write_find_keys(const KeyRange& range, resp::Writer& reply) {
  const auto part = [&](std::string_view name, int64_t number) {
    reply.bulk(name);
    reply.integer(number);
  };
  reply.bulk("find_keys");
  reply.map(2);
  reply.bulk("type");
  switch (range.find) {
    case KeyRange::Find::unknown:
      reply.bulk("unknown");
      reply.bulk("spec");
      return reply.map(0);
    case KeyRange::Find::counted:
      reply.bulk("keynum");
      reply.bulk("spec");
      reply.map(3);
      part("keynumidx", 0);
      part("firstkey", 1);
      return part("keystep", range.step);
    case KeyRange::Find::range:
      reply.bulk("range");
      reply.bulk("spec");
      reply.map(3);
      // After a keyword, `last` is relative to the first key already.
      part("lastkey", range.last < 0 || !range.keyword.empty() ? range.last : range.last - range.first);
      part("keystep", range.step);
      part("limit", range.limit);
  }
}

void write_key_range(const KeyRange& range, std::string_view notes, resp::Writer& reply) {
  reply.map(notes.empty() ? 3 : 4);
  if (!notes.empty()) {
    reply.bulk("notes");
    reply.bulk(notes);
  }
  reply.bulk("flags");
  const auto flags = key_flag_names(range.flags);
  reply.set(flags.size());
  for (const auto& flag : flags) reply.simple(flag);
  write_begin_search(range, reply);
  write_find_keys(range, reply);
}

std::vector<const KeyRange*> key_ranges(const CommandSpec& spec) {
  std::vector<const KeyRange*> found;
  for (const KeyRange* range : {&spec.keys, &spec.keys2, &spec.keys3}) {
    if (range->first != 0 || range->find == KeyRange::Find::unknown) found.push_back(range);
  }
  return found;
}

void write_info(const CommandInfo& info, resp::Writer& reply) {
  const CommandSpec& spec = *info.spec;
  reply.array(10);
  reply.bulk(info.name);
  reply.integer(spec.arity);
  const auto flags = flag_names(spec);
  reply.set(flags.size());
  for (const auto& flag : flags) reply.simple(flag);
  // The old format of key positions supports only ranges.
  const auto plain = [](const KeyRange& range) {
    return range.first > 0 && range.keyword.empty() && range.find == KeyRange::Find::range;
  };
  const KeyRange shown = plain(spec.keys) ? spec.keys : KeyRange{};
  reply.integer(shown.first);
  reply.integer(plain(spec.keys) && plain(spec.keys2) ? spec.keys2.last : shown.last);
  reply.integer(shown.step);
  const auto categories = category_names(spec);
  reply.set(categories.size());
  for (const auto& category : categories) reply.simple(category);
  const auto tips = spec.tips.empty() ? std::vector<std::string_view>() : split(spec.tips, ' ');
  reply.set(tips.size());
  for (const auto& tip : tips) reply.bulk(tip);
  const auto ranges = key_ranges(spec);
  reply.set(ranges.size());
  for (const KeyRange* range : ranges) {
    write_key_range(*range, range == &spec.keys && range->notes.empty() ? spec.key_notes : range->notes, reply);
  }
  if (info.subcommands.empty()) return reply.set(0);
  reply.array(info.subcommands.size());
  for (const CommandInfo* child : info.subcommands) write_info(*child, reply);
}

void write_flags(std::initializer_list<std::pair<bool, std::string_view>> flags, resp::Writer& reply) {
  reply.set(static_cast<size_t>(std::ranges::count_if(flags, &std::pair<bool, std::string_view>::first)));
  for (const auto& [on, name] : flags) {
    if (on) reply.simple(name);
  }
}

void write_arguments(std::span<const Argument> arguments, resp::Writer& reply) {
  reply.bulk("arguments");
  reply.array(arguments.size());
  for (const Argument& argument : arguments) {
    const bool flagged = argument.optional || argument.repeats;
    reply.map(2 + (argument.key_range >= 0) + argument.has_token + !argument.since.empty() + flagged +
              !argument.members.empty());
    reply.bulk("name");
    reply.bulk(argument.name);
    reply.bulk("type");
    reply.bulk(argument.type);
    if (argument.key_range >= 0) {
      reply.bulk("key_spec_index");
      reply.integer(argument.key_range);
    }
    if (argument.has_token) {
      reply.bulk("token");
      reply.bulk(argument.token);
    }
    if (!argument.since.empty()) {
      reply.bulk("since");
      reply.bulk(argument.since);
    }
    if (flagged) {
      reply.bulk("flags");
      write_flags(
          {{argument.optional, "optional"}, {argument.repeats, "multiple"}, {argument.repeats_token, "multiple_token"}},
          reply);
    }
    if (!argument.members.empty()) write_arguments(argument.members, reply);
  }
}

void write_docs(const CommandInfo& info, resp::Writer& reply) {
  const CommandSpec& spec = *info.spec;
  const Reference& reference = info.reference;
  reply.bulk(info.name);
  const size_t mark = reply.begin_deferred();
  size_t fields = 0;
  const auto field = [&](std::string_view label, std::string_view text) {
    if (text.empty()) return;
    reply.bulk(label);
    reply.bulk(text);
    ++fields;
  };
  field("summary", reference.summary);
  field("since", spec.since);
  field("group", spec.has(kModule) ? "module" : spec.group);
  if (info.subcommands.empty()) field("complexity", reference.cost);
  field("module", module_name(spec));
  if (!reference.deprecated_since.empty()) {
    reply.bulk("doc_flags");
    write_flags({{true, "deprecated"}}, reply);
    ++fields;
    field("deprecated_since", reference.deprecated_since);
    field("replaced_by", reference.replaced_by);
  }
  if (!reference.arguments.empty()) {
    write_arguments(parse_arguments(reference.arguments, static_cast<int>(key_ranges(spec).size())), reply);
    ++fields;
  }
  if (!info.subcommands.empty()) {
    reply.bulk("subcommands");
    reply.map(info.subcommands.size());
    for (const CommandInfo* child : info.subcommands) write_docs(*child, reply);
    ++fields;
  }
  reply.end_deferred_map(mark, fields);
}

bool in_category(const CommandInfo& info, std::string_view category) {
  for (const auto& name : category_names(*info.spec)) {
    if (iequals(name.substr(1), category)) return true;
  }
  return false;
}

}  // namespace

void reply_command(const Commands& commands, resp::Writer& reply) {
  reply.array(commands.size());
  for (const CommandInfo* info : commands) write_info(*info, reply);
}

void reply_command_count(const Commands& commands, resp::Writer& reply) {
  reply.integer(static_cast<int64_t>(commands.size()));
}

void reply_command_info(const Commands& commands, std::span<const std::string_view> args, resp::Writer& reply) {
  if (args.size() == 2) return reply_command(commands, reply);
  reply.array(args.size() - 2);
  for (const auto& name : args.subspan(2)) {
    if (const CommandInfo* info = find(commands, name)) {
      write_info(*info, reply);
    } else {
      reply.null();
    }
  }
}

void reply_command_docs(const Commands& commands, std::span<const std::string_view> args, resp::Writer& reply) {
  if (args.size() == 2) {
    reply.map(commands.size());
    for (const CommandInfo* info : commands) write_docs(*info, reply);
    return;
  }
  const size_t mark = reply.begin_deferred();
  size_t count = 0;
  for (const auto& name : args.subspan(2)) {
    const CommandInfo* info = find(commands, name);
    if (info == nullptr) continue;
    write_docs(*info, reply);
    ++count;
  }
  reply.end_deferred_map(mark, count);
}

void reply_command_list(const Commands& commands, std::span<const std::string_view> args, resp::Writer& reply) {
  enum class Filter { none, module, category, pattern } filter = Filter::none;
  std::string_view wanted;
  if (args.size() == 5 && iequals(args[2], "FILTERBY")) {
    wanted = args[4];
    if (iequals(args[3], "MODULE")) {
      filter = Filter::module;
    } else if (iequals(args[3], "ACLCAT")) {
      filter = Filter::category;
    } else if (iequals(args[3], "PATTERN")) {
      filter = Filter::pattern;
    } else {
      return reply.error("ERR syntax error");
    }
  } else if (args.size() != 2) {
    return reply.error("ERR syntax error");
  }
  const size_t mark = reply.begin_deferred();
  size_t count = 0;
  const auto consider = [&](const CommandInfo& info) {
    if (filter == Filter::module && !(info.spec->has(kModule) && iequals(module_name(*info.spec), wanted))) return;
    if (filter == Filter::category && !in_category(info, wanted)) return;
    if (filter == Filter::pattern && !glob_match(wanted, info.name, true)) return;
    reply.bulk(info.name);
    ++count;
  };
  for (const CommandInfo* info : commands) {
    consider(*info);
    for (const CommandInfo* child : info->subcommands) consider(*child);
  }
  // As in Redis 7.0, the reply is a set only if there is no filter.
  filter == Filter::none ? reply.end_deferred_set(mark, count) : reply.end_deferred_array(mark, count);
}

void reply_command_getkeys(const Commands& commands, std::span<const std::string_view> args, bool with_flags,
                           resp::Writer& reply) {
  const auto request = args.subspan(2);
  const CommandInfo* info = find(commands, request[0]);
  if (info == nullptr) return reply.error("ERR Invalid command specified");
  if (!info->subcommands.empty() && request.size() > 1) {
    for (const CommandInfo* child : info->subcommands) {
      if (iequals(child->spec->name, request[1])) info = child;
    }
  }
  const CommandSpec& spec = *info->spec;
  const bool has_keys = spec.keys.first != 0 && (spec.keys.flags & kKeyNotKey) == 0;  // else channels, for instance
  if (!has_keys && spec.find_keys == nullptr) return reply.error("ERR The command has no key arguments");
  if (!spec.arity_fits(request.size())) return reply.error("ERR Invalid number of arguments specified for command");
  const auto positions = key_positions(spec, request);
  if (positions.empty() && !spec.has(kNoMandatoryKeys)) {
    return reply.error("ERR Invalid arguments specified for command");
  }
  reply.array(positions.size());
  for (const int at : positions) {
    const auto key = request[static_cast<size_t>(at)];
    if (!with_flags) {
      reply.bulk(key);
      continue;
    }
    reply.array(2);
    reply.bulk(key);
    const auto flags = key_flag_names(flags_of_key(spec, request, at, at != positions.front()));
    reply.set(flags.size());
    for (const auto& flag : flags) reply.simple(flag);
  }
}

void reply_help(std::string_view container, std::span<const Subcommand> subcommands, resp::Writer& reply) {
  reply.array(subcommands.size() * 2 + 1);
  reply.simple(fmt::format("{} <subcommand> [<arg> [value] [opt] ...]. Subcommands are:", to_upper(container)));
  for (const auto& [name, reference] : subcommands) {
    const std::string arguments = usage(parse_arguments(reference.arguments, 1));
    reply.simple(to_upper(name) + (arguments.empty() ? "" : " ") + arguments);
    reply.simple(fmt::format("    {}.", reference.summary));
  }
}

void reply_help(const Commands& commands, std::string_view container, resp::Writer& reply) {
  std::vector<Subcommand> subcommands;
  if (const CommandInfo* info = find(commands, container)) {
    for (const CommandInfo* child : info->subcommands) subcommands.push_back({child->spec->name, child->reference});
  }
  reply_help(container, subcommands, reply);
}

namespace {

// Redis's error texts cut a word at its first zero byte, and after 128 characters.
std::string_view shown_word(std::string_view word, size_t most = 128) {
  return word.substr(0, std::min(most, word.find('\0')));
}

}  // namespace

std::string lookup_error_text(const LookupError& error, std::span<const std::string_view> args) {
  switch (error.reason) {
    case LookupError::Reason::unknown_command:
      return unknown_command_error(args);
    case LookupError::Reason::unknown_subcommand:
      return unknown_subcommand_error(error.command->name, args[1]);
    case LookupError::Reason::arity:
      break;
  }
  return wrong_arity_error(error.command->name);
}

std::string unknown_command_error(std::span<const std::string_view> args) {
  // As in Redis, shows at most 128 characters of the name and 128 of the arguments.
  std::string shown;
  for (const auto& argument : args.subspan(1)) {
    if (shown.size() >= 128) break;
    shown += fmt::format("'{}' ", shown_word(argument, 128 - shown.size()));
  }
  return fmt::format("ERR unknown command '{}', with args beginning with: {}", shown_word(args[0]), shown);
}

std::string unknown_subcommand_error(std::string_view container, std::string_view subcommand) {
  return fmt::format("ERR unknown subcommand '{}'. Try {} HELP.", shown_word(subcommand), to_upper(container));
}

std::string wrong_subcommand_error(std::string_view container, std::string_view subcommand) {
  return fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                     shown_word(subcommand), to_upper(container));
}

std::string wrong_arity_error(std::string_view full_name) {
  return fmt::format("ERR wrong number of arguments for '{}' command", full_name);
}

}  // namespace holdfast::command
