#include "node/commands/sorted_sets/zsets.h"

#include <cmath>
#include <vector>

#include "common/base/text.h"
#include "common/command/command_replies.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/scan_options.h"
#include "node/engine/node.h"

namespace holdfast::node {

void store_zset(Call& call, std::string_view key, std::unique_ptr<ZsetObject> set, std::string_view event) {
  const size_t size = set->size();
  if (size > 0) {
    call.keys.set(call.db(), key, Value::object(std::move(set)));
    call.notify(kNotifyZset, event, key);
  } else if (call.keys.erase(call.db(), key)) {
    call.notify(kNotifyGeneric, "del", key);
  }
  record_stored(call, key);
  call.reply.integer(static_cast<int64_t>(size));
}

void record_removals(Call& call, std::string_view key, const ZsetObject& set, RankRange range) {
  std::vector<std::string> members;
  visit_range(set, range, false, [&](std::string_view member, double) { members.emplace_back(member); });
  record_removals(call, key, CellType::zset, members);
}

namespace {

struct AddOptions {
  bool only_new = false, only_known = false;     // NX, XX
  bool only_greater = false, only_less = false;  // GT, LT
  bool count_changed = false;                    // CH
  bool increment = false;                        // INCR
};

// What became of the elements.
struct AddOutcome {
  size_t added = 0, updated = 0;
  std::optional<double> score;  // of the last that was not passed over
  bool not_a_number = false;
};

// Returns the score to store instead of `sum`, because a site may round differently.
[[gnu::noinline]] double record_increment(Call& call, std::string_view member, double amount, double sum) {
  const std::string_view key = call.args[1];
  const auto total = call.cells->add_real(key, {CellType::zset, member}, amount, sum);
  if (!total) return sum;
  call.rewrite({"ZADD", key, *total, member});
  return *parse_double(*total);
}

// Names the members that are about to be assigned, including those that already have their score.
[[gnu::noinline]] void record_assignments(Call& call, const ZsetObject& set, std::span<const std::string_view> words,
                                          const AddOptions& options) {
  if (!options.only_new && !options.only_known)
    return call.cells->put(call.args[1], CellType::zset, words.subspan(1), 2);
  std::vector<std::string_view> members;
  for (size_t i = 1; i < words.size(); i += 2) {
    if (set.score(words[i]).has_value() == options.only_known) members.push_back(words[i]);
  }
  call.cells->put(call.args[1], CellType::zset, members, 1);
}

void add_one(Call& call, ZsetObject& set, std::string_view member, double score, const AddOptions& options,
             const EncodingLimits& limits, AddOutcome& outcome) {
  const auto decide = [&](std::optional<double> old) -> std::optional<double> {
    if (old ? options.only_new : options.only_known) return std::nullopt;
    double now = score;
    if (old) {
      if (options.increment) now += *old;
      if (std::isnan(now)) {
        outcome.not_a_number = true;
        return std::nullopt;
      }
      if ((options.only_less && now >= *old) || (options.only_greater && now <= *old)) return std::nullopt;
    }
    if (call.cells != nullptr && options.increment) now = record_increment(call, member, score, now);
    outcome.score = now;
    return now;
  };
  const auto change = set.change(member, limits, decide);
  outcome.added += change == ZsetObject::Change::added ? 1 : 0;
  outcome.updated += change == ZsetObject::Change::updated ? 1 : 0;
}

// Reads the options; returns where the elements begin.
size_t read_add_options(Call& call, AddOptions& options) {
  size_t at = 2;
  for (; at < call.argc(); ++at) {
    const std::string_view word = call.args[at];
    if (word.size() < 2 || word.size() > 4) break;
    if (iequals(word, "NX")) {
      options.only_new = true;
    } else if (iequals(word, "XX")) {
      options.only_known = true;
    } else if (iequals(word, "GT")) {
      options.only_greater = true;
    } else if (iequals(word, "LT")) {
      options.only_less = true;
    } else if (iequals(word, "CH")) {
      options.count_changed = true;
    } else if (iequals(word, "INCR")) {
      options.increment = true;
    } else {
      break;
    }
  }
  return at;
}

// Adds pairs of score and member, which begin at argument `at`.
void add(Call& call, size_t at, const AddOptions& options) {
  const std::span<const std::string_view> words = call.args.subspan(at);
  double few[16];
  std::vector<double> many;
  const size_t count = words.size() / 2;
  double* scores = few;
  if (count > std::size(few)) {
    many.resize(count);
    scores = many.data();
  }
  for (size_t i = 0; i < count; ++i) {
    const auto score = parse_double(words[i * 2]);
    if (!score) return call.reply.error(kNotFloat);
    scores[i] = *score;
  }
  AddOutcome outcome;
  const EncodingLimits& limits = call.node.config().encodings;
  const auto absent = options.only_known ? IfAbsent::leave : IfAbsent::create;
  const Edited edited = edit_object<ZsetObject>(call, call.args[1], absent, [&](ZsetObject& set) {
    if (count > 1) set.prefetch(words.subspan(1), 2);
    if (call.cells != nullptr && !options.increment) record_assignments(call, set, words, options);
    for (size_t i = 0; i < count; ++i) add_one(call, set, words[i * 2 + 1], scores[i], options, limits, outcome);
    return outcome.added + outcome.updated;
  });
  if (!edited) return;
  if (outcome.not_a_number) return call.reply.error("ERR resulting score is not a number (NaN)");
  notify_edit(call, edited, kNotifyZset, options.increment ? "zincr" : "zadd", call.args[1]);
  if (!options.increment) {
    return call.reply.integer(
        static_cast<int64_t>(options.count_changed ? outcome.added + outcome.updated : outcome.added));
  }
  outcome.score ? call.reply.real(*outcome.score) : call.reply.null();
}

}  // namespace

void zadd(Call& call) {
  AddOptions options;
  const size_t at = read_add_options(call, options);
  const size_t words = call.argc() - at;
  if (words == 0 || words % 2 != 0) return call.reply.error(kSyntaxError);
  if (options.only_new && options.only_known) {
    return call.reply.error("ERR XX and NX options at the same time are not compatible");
  }
  if ((options.only_greater || options.only_less) &&
      (options.only_new || (options.only_greater && options.only_less))) {
    return call.reply.error("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (options.increment && words > 2) {
    return call.reply.error("ERR INCR option supports a single increment-element pair");
  }
  if ((options.only_greater || options.only_less) && !options.increment && at_site(call)) {
    return call.reply.error(unsupported_at_site(
        "ZADD with GT or LT",
        "another site's later score would replace a better one. Use ZINCRBY, or add a member for each site"));
  }
  add(call, at, options);
}

namespace {

void zincrby(Call& call) { add(call, 2, {.increment = true}); }

void zrem(Call& call) {
  if (call.cells != nullptr) call.cells->remove(call.args[1], CellType::zset, call.args.subspan(2));
  const Edited edited = edit_object<ZsetObject>(call, call.args[1], IfAbsent::leave, [&](ZsetObject& set) {
    size_t removed = 0;
    for (const std::string_view member : call.args.subspan(2)) removed += set.remove(member) ? 1 : 0;
    return removed;
  });
  if (!edited) return;
  notify_edit(call, edited, kNotifyZset, "zrem", call.args[1]);
  call.reply.integer(static_cast<int64_t>(edited.changes));
}

// --- Reading ---

void zcard(Call& call) {
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  call.reply.integer(found.object == nullptr ? 0 : static_cast<int64_t>(found.object->size()));
}

void zscore(Call& call) {
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  const auto score = found.object == nullptr ? std::nullopt : found.object->score(call.args[2]);
  score ? call.reply.real(*score) : call.reply.null();
}

void zmscore(Call& call) {
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  const auto members = call.args.subspan(2);
  call.reply.array(members.size());
  if (found.object != nullptr) found.object->prefetch(members, 1);
  ListpackSearch search(members.size());
  for (const std::string_view member : members) {
    const auto score = found.object == nullptr ? std::nullopt : found.object->score(member, &search);
    score ? call.reply.real(*score) : call.reply.null();
  }
}

void reply_rank(Call& call, bool reverse) {
  const bool with_score = call.argc() > 3;
  if (call.argc() > 4) return call.reply.error(command::wrong_arity_error(call.command.name));
  if (with_score && !iequals(call.args[3], "WITHSCORE")) return call.reply.error(kSyntaxError);
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  const auto rank = found.object == nullptr ? std::nullopt : found.object->rank(call.args[2]);
  if (!rank) return with_score ? call.reply.null_array() : call.reply.null();
  if (with_score) call.reply.array(2);
  call.reply.integer(static_cast<int64_t>(reverse ? found.object->size() - 1 - *rank : *rank));
  if (with_score) call.reply.real(*found.object->score(call.args[2]));
}

void zrank(Call& call) { reply_rank(call, false); }
void zrevrank(Call& call) { reply_rank(call, true); }

void zscan(Call& call) {
  ScanOptions options;
  if (!parse_scan_cursor(call, call.args[2], options)) return;
  const auto found = read_object<ZsetObject>(call, call.args[1]);
  if (found.wrong) return;
  if (found.object == nullptr) return reply_empty_scan(call);
  if (!parse_scan_options(call, 3, ScanOf::sorted_set, options)) return;
  reply_scan(call, options, true,
             [&](uint64_t cursor, const VisitElement& visit) { return found.object->scan(cursor, visit); });
}

using namespace command;  // flags

constexpr CommandRow kZsetRows[] = {
    {{.name = "zadd",
      .arity = -4,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyUpdate},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "1.2.0",
      .element = 3,
      .ordered = true},
     zadd},
    {{.name = "zcard",
      .arity = 2,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "1.2.0"},
     zcard},
    {{.name = "zincrby",
      .arity = 4,
      .flags = kWrite | kDenyOom | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyAccess | kKeyUpdate},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "1.2.0",
      .element = 3,
      .ordered = true},
     zincrby},
    {{.name = "zmscore",
      .arity = -3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "6.2.0",
      .element = 2},
     zmscore},
    {{.name = "zrank",
      .arity = -3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "2.0.0",
      .element = 2,
      .ordered = true},
     zrank},
    {{.name = "zrem",
      .arity = -3,
      .flags = kWrite | kFast,
      .keys = {1, 1, 1, kKeyRW | kKeyDelete},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "1.2.0",
      .element = 2,
      .ordered = true},
     zrem},
    {{.name = "zrevrank",
      .arity = -3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "2.0.0",
      .element = 2,
      .ordered = true},
     zrevrank},
    {{.name = "zscan",
      .arity = -3,
      .flags = kReadonly,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "2.8.0",
      .tips = "nondeterministic_output"},
     zscan},
    {{.name = "zscore",
      .arity = 3,
      .flags = kReadonly | kFast,
      .keys = {1, 1, 1, kKeyRO | kKeyAccess},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "1.2.0",
      .element = 2},
     zscore},
};

constexpr std::string_view kZsetReference = R"(
zadd key [condition=(NX | XX)@3.0.2] [comparison=(GT | LT)@6.2.0] [change=CH@3.0.2] [increment=INCR@3.0.2] (score member)...
  Adds members with their scores, or changes the scores
  O(N*log(M)), N the members given, M those of the set
zcard key
  Counts the members
zincrby key increment member
  Adds a number to a member's score
  O(log(N)), N the members of the set
zmscore key member...
  Reads the scores of members
  O(N), N the members given
zrank key member [WITHSCORE@7.2.0]
  Returns a member's place, the lowest score first
  O(log(N)), N the members of the set
zrem key member...
  Removes members
  O(N*log(M)), N the members given, M those of the set
zrevrank key member [WITHSCORE@7.2.0]
  Returns a member's place, the highest score first
  O(log(N)), N the members of the set
zscan key cursor [MATCH pattern] [COUNT count] [NOSCORES@8.0.0]
  Walks the members and scores in steps
  O(1) a call, O(N) for all N members
zscore key member
  Reads a member's score
)";

}  // namespace

void add_zset_commands(CommandTable& table) { table.add(kZsetRows, kZsetReference); }

}  // namespace holdfast::node
