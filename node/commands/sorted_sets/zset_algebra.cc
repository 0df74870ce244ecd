// Unions, intersections and differences of sorted sets and sets: ZUNION, ZINTER, ZDIFF, their STORE forms, ZINTERCARD.
#include <algorithm>
#include <cmath>
#include <string>
#include <unordered_map>
#include <vector>

#include <fmt/format.h>

#include "node/collections/set_object.h"
#include "node/commands/sorted_sets/zset_ranges.h"
#include "node/commands/sorted_sets/zsets.h"
#include "node/commands/support/arguments.h"
#include "node/commands/support/at_site.h"
#include "node/commands/support/objects.h"
#include "node/commands/support/working_memory.h"
#include "node/engine/node.h"

namespace holdfast::node {
namespace {

enum class Operation : uint8_t { unite, intersect, subtract };
enum class Aggregate : uint8_t { sum, min, max, count };

// An input: a sorted set, a set, whose members have the score 1, or nothing.
class Input {
 public:
  explicit Input(const Entry* entry) {
    if (entry == nullptr) return;
    opened_ = std::make_unique<Either>();
    if (entry->type() == ValueType::zset) zset_ = opened_->zset.open(*entry);
    if (entry->type() == ValueType::set) set_ = opened_->set.open(*entry);
  }
  static bool usable(const Entry* entry) {
    return entry == nullptr || entry->type() == ValueType::zset || entry->type() == ValueType::set;
  }

  size_t size() const { return zset_ != nullptr ? zset_->size() : set_ != nullptr ? set_->size() : 0; }
  // Announces how often score() will be called at most.
  void expect_searches(size_t searches) { search_ = ListpackSearch(searches); }
  std::optional<double> score(std::string_view member) const {
    if (zset_ != nullptr) return zset_->score(member, &search_);
    if (set_ != nullptr && set_->contains(member, &search_)) return 1.0;
    return std::nullopt;
  }
  // Calls visit(member, score) for each element until it returns false.
  template <class Visit>
  void for_each_while(Visit&& visit) const {
    if (set_ != nullptr) {
      set_->for_each_while([&](std::string_view member) { return visit(member, 1.0); });
    } else if (zset_ != nullptr) {
      for (auto cursor = zset_->first(); cursor && visit(cursor.member(), cursor.score());) cursor.next();
    }
  }

  double weight = 1;

 private:
  struct Either {
    Opened<ZsetObject> zset;
    Opened<SetObject> set;
  };
  std::unique_ptr<Either> opened_;
  const ZsetObject* zset_ = nullptr;
  const SetObject* set_ = nullptr;
  mutable ListpackSearch search_{0};
};

struct AlgebraRequest {
  Operation operation = Operation::unite;
  bool store = false, only_count = false;
  std::vector<Input> inputs;
  Aggregate aggregate = Aggregate::sum;
  bool with_scores = false;
  size_t limit = 0;  // of ZINTERCARD; 0: none

  // Returns what a member's score in an input adds to the result.
  double weigh(const Input& input, double score) const {
    return aggregate == Aggregate::count ? input.weight : score * input.weight;
  }
};

// Returns 0 for NaN, which infinity times 0 and inf - inf would give.
double defined(double score) { return std::isnan(score) ? 0 : score; }

double combine(double a, double b, Aggregate how) {
  if (how == Aggregate::sum || how == Aggregate::count) return defined(a + b);
  if (how == Aggregate::min) return b < a ? b : a;
  return b > a ? b : a;
}

using Scored = std::vector<std::pair<double, std::string>>;

struct SeededHash {
  size_t operator()(const std::string& member) const { return seeded_hash(member, collection_seed()); }
};

Scored unite(Call& call, const AlgebraRequest& request) {
  std::unordered_map<std::string, double, SeededHash> scores;
  for (const Input& input : request.inputs) {
    input.for_each_while([&](std::string_view member, double score) {
      if (!claim_element(call, member)) return false;
      const double weighed = defined(request.weigh(input, score));
      const auto [place, fresh] = scores.try_emplace(std::string(member), weighed);
      if (!fresh) place->second = combine(place->second, weighed, request.aggregate);
      return true;
    });
  }
  Scored result;
  if (!call.reply.claim(scores.size() * sizeof(Scored::value_type))) return result;
  result.reserve(scores.size());
  while (!scores.empty()) {
    auto node = scores.extract(scores.begin());
    result.emplace_back(node.mapped(), std::move(node.key()));
  }
  return result;
}

// Calls found(member, score) for each common member until it returns false.
template <class Found>
void intersect(const AlgebraRequest& request, Found&& found) {
  const Input& first = request.inputs.front();
  first.for_each_while([&](std::string_view member, double score) {
    double result = defined(request.weigh(first, score));
    for (size_t i = 1; i < request.inputs.size(); ++i) {
      const auto other = request.inputs[i].score(member);
      if (!other) return true;
      result = combine(result, request.weigh(request.inputs[i], *other), request.aggregate);
    }
    return found(member, result);
  });
}

Scored subtract(Call& call, const AlgebraRequest& request) {
  Scored result;
  request.inputs.front().for_each_while([&](std::string_view member, double score) {
    const auto others = std::span(request.inputs).subspan(1);
    if (std::ranges::none_of(others, [&](const Input& other) { return other.score(member).has_value(); })) {
      if (!claim_element(call, member, result)) return false;
      result.emplace_back(score, member);
    }
    return true;
  });
  return result;
}

Scored evaluate(Call& call, const AlgebraRequest& request) {
  Scored result;
  if (request.operation == Operation::unite) result = unite(call, request);
  if (request.operation == Operation::subtract) result = subtract(call, request);
  if (request.operation == Operation::intersect) {
    intersect(request, [&](std::string_view member, double score) {
      if (!claim_element(call, member, result)) return false;
      result.emplace_back(score, member);
      return true;
    });
  }
  std::ranges::sort(result);
  return result;
}

// Reads numkeys and the keys from argument `at` on. Returns the first argument behind them, or 0 after replying an
// error.
size_t read_inputs(Call& call, size_t at, AlgebraRequest& request) {
  const auto count = read_integer(call, call.args[at]);
  if (!count) return 0;
  const auto refuse = [&](std::string_view error) {
    call.reply.error(error);
    return size_t{0};
  };
  if (*count < 1) return refuse(fmt::format("ERR at least 1 input key is needed for '{}' command", call.command.name));
  if (static_cast<size_t>(*count) > call.argc() - at - 1) return refuse(kSyntaxError);
  const auto keys = call.args.subspan(at + 1, static_cast<size_t>(*count));
  // Looks all keys up again: the first round may have removed expired ones, which moves entries.
  for (const std::string_view key : keys) {
    const Entry* entry = call.keys.read(call.db(), key);
    if (!Input::usable(entry)) return refuse(kWrongType);
  }
  for (const std::string_view key : keys) request.inputs.emplace_back(call.keys.peek(call.db(), key));
  return at + 1 + keys.size();
}

bool read_weights(Call& call, size_t at, AlgebraRequest& request) {
  for (Input& input : request.inputs) {
    const auto weight = parse_double(call.args[at++]);
    if (!weight) {
      call.reply.error("ERR weight value is not a float");
      return false;
    }
    input.weight = *weight;
  }
  return true;
}

bool read_aggregate(Call& call, std::string_view word, AlgebraRequest& request) {
  if (iequals(word, "SUM")) {
    request.aggregate = Aggregate::sum;
  } else if (iequals(word, "MIN")) {
    request.aggregate = Aggregate::min;
  } else if (iequals(word, "MAX")) {
    request.aggregate = Aggregate::max;
  } else if (iequals(word, "COUNT")) {
    request.aggregate = Aggregate::count;
  } else {
    call.reply.error(kSyntaxError);
    return false;
  }
  return true;
}

// Returns false after replying an error.
bool read_options(Call& call, size_t at, AlgebraRequest& request) {
  const bool weighs = request.operation != Operation::subtract && !request.only_count;
  while (at < call.argc()) {
    const std::string_view word = call.args[at++];
    const size_t left = call.argc() - at;
    if (weighs && left >= request.inputs.size() && iequals(word, "WEIGHTS")) {
      if (!read_weights(call, at, request)) return false;
      at += request.inputs.size();
    } else if (weighs && left >= 1 && iequals(word, "AGGREGATE")) {
      if (!read_aggregate(call, call.args[at++], request)) return false;
    } else if (!request.store && !request.only_count && iequals(word, "WITHSCORES")) {
      request.with_scores = true;
    } else if (request.only_count && left >= 1 && iequals(word, "LIMIT")) {
      const auto limit = read_integer_in(call, call.args[at++], 0, INT64_MAX, "ERR LIMIT can't be negative");
      if (!limit) return false;
      request.limit = static_cast<size_t>(*limit);
    } else {
      call.reply.error(kSyntaxError);
      return false;
    }
  }
  return true;
}

// Reads all arguments. Returns false after replying an error.
bool read_request(Call& call, size_t at, AlgebraRequest& request) {
  const size_t options = read_inputs(call, at, request);
  if (options == 0 || !read_options(call, options, request)) return false;
  // Sums of floating point depend on the order. Redis adds the smallest inputs first.
  if (request.operation != Operation::subtract) {
    std::ranges::stable_sort(request.inputs, {}, [](const Input& input) { return input.size(); });
  }
  for (Input& input : std::span(request.inputs).subspan(1)) input.expect_searches(request.inputs.front().size());
  return true;
}

void reply_result(Call& call, Operation operation) {
  AlgebraRequest request{.operation = operation};
  if (!read_request(call, 1, request)) return;
  const Scored result = evaluate(call, request);
  reply_elements(call.reply, result.size(), request.with_scores);
  for (const auto& [score, member] : result) reply_element(call.reply, member, score, request.with_scores);
}

void store_result(Call& call, Operation operation, std::string_view event) {
  AlgebraRequest request{.operation = operation, .store = true};
  if (!read_request(call, 2, request)) return;
  auto made = std::make_unique<ZsetObject>();
  const EncodingLimits& limits = call.node.config().encodings;
  const Scored result = evaluate(call, request);
  size_t longest = 0;
  for (const auto& [score, member] : result) longest = std::max(longest, member.size());
  made->expect(result.size(), longest, limits);
  for (const auto& [score, member] : result) {
    if (claim_element(call, member)) made->set(member, score, limits);
  }
  if (call.reply.refused()) return;
  store_zset(call, call.args[1], std::move(made), event);
  if (request.aggregate == Aggregate::count) propagate_stored(call, call.args[1]);
}

void zunion(Call& call) { reply_result(call, Operation::unite); }
void zinter(Call& call) { reply_result(call, Operation::intersect); }
void zdiff(Call& call) { reply_result(call, Operation::subtract); }
void zunionstore(Call& call) { store_result(call, Operation::unite, "zunionstore"); }
void zinterstore(Call& call) { store_result(call, Operation::intersect, "zinterstore"); }
void zdiffstore(Call& call) { store_result(call, Operation::subtract, "zdiffstore"); }

void zintercard(Call& call) {
  AlgebraRequest request{.operation = Operation::intersect, .only_count = true};
  if (!read_request(call, 1, request)) return;
  size_t count = 0;
  intersect(request, [&](std::string_view, double) { return ++count != request.limit; });
  call.reply.integer(static_cast<int64_t>(count));
}

using namespace command;  // flags

constexpr CommandRow kZsetAlgebraRows[] = {
    {{.name = "zdiff",
      .arity = -3,
      .flags = kReadonly | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "6.2.0"},
     zdiff},
    {{.name = "zdiffstore",
      .arity = -4,
      .flags = kWrite | kDenyOom | kMovableKeys,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "6.2.0",
      .keys2 = {.first = 2, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted}},
     zdiffstore},
    {{.name = "zinter",
      .arity = -3,
      .flags = kReadonly | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "6.2.0"},
     zinter},
    {{.name = "zintercard",
      .arity = -3,
      .flags = kReadonly | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "7.0.0"},
     zintercard},
    {{.name = "zinterstore",
      .arity = -4,
      .flags = kWrite | kDenyOom | kMovableKeys,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "2.0.0",
      .keys2 = {.first = 2, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted}},
     zinterstore},
    {{.name = "zunion",
      .arity = -3,
      .flags = kReadonly | kMovableKeys,
      .keys = {.first = 1, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "6.2.0"},
     zunion},
    {{.name = "zunionstore",
      .arity = -4,
      .flags = kWrite | kDenyOom | kMovableKeys,
      .keys = {1, 1, 1, kKeyOW | kKeyUpdate},
      .categories = kSortedSet,
      .group = "sorted-set",
      .since = "2.0.0",
      .keys2 = {.first = 2, .step = 1, .flags = kKeyRO | kKeyAccess, .find = KeyRange::Find::counted}},
     zunionstore},
};

constexpr std::string_view kZsetAlgebraReference = R"(
zdiff numkeys key... [WITHSCORES]
  Lists the members of the first sorted set that no other has
  O(N+M*log(M)), N the members of all sets, M those returned
zdiffstore destination numkeys key...
  Stores the members of the first sorted set that no other has
  O(N+M*log(M)), N the members of all sets, M those stored
zinter numkeys key... [WEIGHTS weight...] [AGGREGATE aggregate=(SUM | MIN | MAX | COUNT@8.8.0)] [WITHSCORES]
  Lists the members that all sorted sets have, with their scores combined
  O(N*K+M*log(M)), N the members of the smallest set, K the sets, M the members returned
zintercard numkeys key... [LIMIT limit]
  Counts the members that all sorted sets have, up to a limit
  O(N*K), N the members of the smallest set, K the sets
zinterstore destination numkeys key... [WEIGHTS weight...] [AGGREGATE aggregate=(SUM | MIN | MAX | COUNT@8.8.0)]
  Stores the members that all sorted sets have, with their scores combined
  O(N*K+M*log(M)), N the members of the smallest set, K the sets, M the members stored
zunion numkeys key... [WEIGHTS weight...] [AGGREGATE aggregate=(SUM | MIN | MAX | COUNT@8.8.0)] [WITHSCORES]
  Lists the members that any of the sorted sets has, with their scores combined
  O(N+M*log(M)), N the members of all sets, M those returned
zunionstore destination numkeys key... [WEIGHTS weight...] [AGGREGATE aggregate=(SUM | MIN | MAX | COUNT@8.8.0)]
  Stores the members that any of the sorted sets has, with their scores combined
  O(N+M*log(M)), N the members of all sets, M those stored
)";

}  // namespace

void add_zset_algebra_commands(CommandTable& table) { table.add(kZsetAlgebraRows, kZsetAlgebraReference); }

}  // namespace holdfast::node
