#include "node/types/hyperloglog.h"

#include <fmt/format.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstring>
#include <limits>

#include "common/base/assert.h"
#include "node/types/murmur_hash.h"

namespace holdfast::node::hyperloglog {
namespace {

constexpr unsigned kIndexBits = 14;
constexpr unsigned kHashBits = 64 - kIndexBits;  // remaining bits, for the run of zeros
constexpr uint64_t kHashSeed = 0xadc83b19;
constexpr size_t kEncodingAt = 4, kCountAt = 8;
constexpr char kDense = 0, kSparse = 1;
constexpr unsigned kMaxSparseValue = 32;
constexpr uint32_t kMaxZeros = 64, kMaxValues = 4;  // in an opcode of one byte

// --- Dense registers ---

uint8_t dense_register(const char* registers, uint32_t index) {
  const size_t bit = size_t{index} * 6, byte = bit / 8, shift = bit % 8;
  const auto low = static_cast<uint8_t>(registers[byte]);
  // The last register ends with the last byte, so there is no next byte to read.
  const auto high = shift > 2 ? static_cast<uint8_t>(registers[byte + 1]) : uint8_t{0};
  return static_cast<uint8_t>((low >> shift | high << (8 - shift)) & 63);
}

void set_dense_register(char* registers, uint32_t index, uint8_t value) {
  const size_t bit = size_t{index} * 6, byte = bit / 8, shift = bit % 8;
  const auto put = [&](size_t at, unsigned mask, unsigned bits) {
    registers[at] = static_cast<char>((static_cast<uint8_t>(registers[at]) & ~mask) | (bits & mask));
  };
  put(byte, 63u << shift & 0xff, static_cast<unsigned>(value) << shift);
  if (shift > 2) put(byte + 1, 63u >> (8 - shift), static_cast<unsigned>(value) >> (8 - shift));
}

// --- Sparse runs ---

struct Run {
  uint8_t value;    // 0: zeros
  uint32_t length;  // registers
  uint8_t bytes;
};

// Reads the run at `at`. A long run that is truncated by the end of the sketch gets length 0. Inlined, because a call's
// result would go through memory, which takes longer than all the rest.
[[gnu::always_inline]] inline Run run_at(std::string_view sketch, size_t at) {
  const auto byte = static_cast<uint8_t>(sketch[at]);
  if ((byte & 0x80) != 0) return {static_cast<uint8_t>((byte >> 2 & 31) + 1), (byte & 3u) + 1, 1};
  if ((byte & 0x40) == 0) return {0, (byte & 63u) + 1, 1};
  if (at + 1 >= sketch.size()) return {0, 0, 1};
  return {0, ((byte & 63u) << 8 | static_cast<uint8_t>(sketch[at + 1])) + 1, 2};
}

char value_run(uint8_t value, uint32_t length) {
  return static_cast<char>(0x80 | (value - 1) << 2 | static_cast<int>(length - 1));
}

void append_zeros(std::string& runs, uint32_t length) {
  if (length == 0) return;
  if (length > kMaxZeros) {
    runs += static_cast<char>(0x40 | (length - 1) >> 8);
    runs += static_cast<char>(length - 1);
  } else {
    runs += static_cast<char>(length - 1);
  }
}

// Calls visit(first register, value, length) for each run of raised registers. Returns false if the runs do not cover
// exactly all registers.
template <class Visit>
bool for_each_raised_run(std::string_view sketch, Visit&& visit) {
  uint32_t registers = 0;
  const auto* at = reinterpret_cast<const uint8_t*>(sketch.data()) + kHeaderBytes;
  const auto* const end = reinterpret_cast<const uint8_t*>(sketch.data()) + sketch.size();
  while (at < end) {
    const uint32_t byte = *at++;
    if ((byte & 0x80) != 0) {
      const uint32_t length = (byte & 3) + 1;
      if (registers + length > kRegisters) return false;
      visit(registers, static_cast<uint8_t>((byte >> 2 & 31) + 1), length);
      registers += length;
    } else if ((byte & 0x40) == 0) {
      registers += byte + 1;
    } else {
      if (at == end) return false;
      registers += ((byte & 63) << 8 | *at++) + 1;
    }
    if (registers > kRegisters) return false;
  }
  return registers == kRegisters;
}

// A run, and the register that it begins with.
struct RunStart {
  size_t at = kHeaderBytes;
  uint32_t first = 0;
};

// Calls visit(Rank) for the registers that are not 0, in their order.
template <class Visit>
void for_each_raised(const Registers& registers, Visit&& visit) {
  for (uint32_t i = 0; i < kRegisters; i += 8) {
    uint64_t word;
    std::memcpy(&word, &registers[i], sizeof word);
    while (word != 0) {
      const auto byte = static_cast<uint32_t>(std::countr_zero(word)) / 8;
      visit(Rank{i + byte, registers[i + byte]});
      word &= ~(uint64_t{0xff} << (byte * 8));
    }
  }
}

// The run that holds a register.
struct Place {
  size_t at = 0;                   // 0: not found
  size_t previous = kHeaderBytes;  // the run before it, if there is one
  uint32_t first = 0;              // its first register
  Run run{};
  RunStart near;  // a few runs before it, or the first run
};

// Up to eight runs of one byte and, if one follows them, a run of two.
struct Runs {
  uint32_t registers = 0;
  uint32_t bytes = 0;
  uint32_t last = 0;  // where the last run begins
};
constexpr size_t kRunsBytes = 10;  // that runs_at() may read

// Adding an element may skip thousands of runs. This has no branches, which would be mispredicted.
Runs runs_at(const char* at) {
  constexpr uint64_t kEach = 0x0101'0101'0101'0101, kEvenBytes = 0x00ff'00ff'00ff'00ff;
  uint64_t word;
  std::memcpy(&word, at, sizeof word);
  const uint64_t longs = word & ~word >> 1 & kEach << 6;  // bit 6 of each byte that is 01......
  const uint64_t shorts = ((longs & -longs) >> 6) - 1;    // all bits of the bytes before the first of them
  const uint64_t values = word >> 7 & kEach;
  const uint64_t lengths = word & ((kEach * 63) ^ (values * 60)) & shorts;  // less 1 each
  const uint64_t pairs = (lengths & kEvenBytes) + (lengths >> 8 & kEvenBytes);
  const auto count = static_cast<uint32_t>(std::countr_zero(longs)) / 8;  // 8 if there is none
  const uint32_t ends_long = longs != 0 ? 1 : 0;
  const uint32_t zeros = ((static_cast<uint8_t>(at[count]) & 63u) << 8 | static_cast<uint8_t>(at[count + 1])) + 1;
  const auto sum = static_cast<uint32_t>(pairs * 0x0001'0001'0001'0001 >> 48);
  return {sum + count + (zeros & (0 - ends_long)), count + 2 * ends_long, count - 1 + ends_long};
}

// Searches from `start` on, which must not be behind the register.
Place find_run(std::string_view sketch, uint32_t index, RunStart start = {}) {
  Place place;
  auto [at, first] = place.near = start;
  size_t previous = at;
  while (at + kRunsBytes <= sketch.size()) {
    const Runs runs = runs_at(sketch.data() + at);
    if (index < first + runs.registers) break;
    place.near = {at, first};
    previous = at + runs.last;
    first += runs.registers;
    at += runs.bytes;
  }
  while (at < sketch.size()) {
    const Run run = run_at(sketch, at);
    if (run.length == 0) break;
    if (index < first + run.length) return {at, previous, first, run, place.near};
    previous = at;
    first += run.length;
    at += run.bytes;
  }
  return place;
}

// Merges runs of equal values that fit into one, from `at` on. Looks at no more runs than Redis does.
void join_runs(std::string& sketch, size_t at) {
  for (int looked = 0; looked < 5 && at < sketch.size(); ++looked) {
    const Run run = run_at(sketch, at);
    if (run.value > 0 && at + 1 < sketch.size()) {
      const Run next = run_at(sketch, at + 1);
      if (next.value == run.value && run.length + next.length <= kMaxValues) {
        sketch[at + 1] = value_run(run.value, run.length + next.length);
        sketch.erase(at, 1);
        continue;  // try to merge the next run too
      }
    }
    at += run.bytes;
  }
}

// Raises the register in the run at `place`.
Raised raise_sparse(std::string& sketch, Rank rank, const Place& place, uint64_t sparse_bytes) {
  if (place.at == 0) return Raised::corrupt;
  const Run& run = place.run;
  if (run.value >= rank.value) return Raised::no;
  const auto promote = [&] { return make_dense(sketch) ? raise_dense(sketch.data(), rank) : Raised::corrupt; };
  if (rank.value > kMaxSparseValue) return promote();
  if (run.length == 1 && run.bytes == 1) {
    sketch[place.at] = value_run(rank.value, 1);
  } else {
    const uint32_t before = rank.index - place.first, after = run.length - before - 1;
    std::string split;
    const auto rest = [&](uint32_t length) {
      if (run.value == 0) {
        append_zeros(split, length);
      } else if (length > 0) {
        split += value_run(run.value, length);
      }
    };
    rest(before);
    split += value_run(rank.value, 1);
    rest(after);
    if (split.size() > run.bytes && sketch.size() + split.size() - run.bytes > sparse_bytes) return promote();
    sketch.replace(place.at, run.bytes, split);
  }
  join_runs(sketch, place.previous);
  mark_stale(sketch.data());
  return Raised::yes;
}

// --- The estimate (Ertl, algorithms 5 and 6) ---

using Histogram = std::array<uint32_t, 64>;

double sigma(double x) {
  if (x == 1.0) return std::numeric_limits<double>::infinity();
  double y = 1, z = x, before;
  do {
    x *= x;
    before = z;
    z += x * y;
    y += y;
  } while (before != z);
  return z;
}

double tau(double x) {
  if (x == 0.0 || x == 1.0) return 0.0;
  double y = 1.0, z = 1 - x, before;
  do {
    x = std::sqrt(x);
    before = z;
    y *= 0.5;
    z -= std::pow(1 - x, 2) * y;
  } while (before != z);
  return z / 3;
}

uint64_t estimate(const Histogram& histogram) {
  constexpr double kAlpha = 0.721347520444481703680;  // 1 / (2 ln 2)
  constexpr auto m = static_cast<double>(kRegisters);
  double z = m * tau((m - histogram[kHashBits + 1]) / m);
  for (unsigned value = kHashBits; value >= 1; --value) {
    z += histogram[value];
    z *= 0.5;
  }
  z += m * sigma(histogram[0] / m);
  // Forged registers can give a count that is out of range. It converts as in Redis on x86-64, on every architecture.
  const double rounded = std::round(kAlpha * m * m / z);
  return rounded < 0x1p63 ? static_cast<uint64_t>(rounded) : uint64_t{1} << 63;
}

}  // namespace

Rank rank_of(std::string_view element) {
  const uint64_t hash = murmur_hash(element, kHashSeed);
  // An extra one bit after the last bit ends the run of zeros.
  const uint64_t rest = hash >> kIndexBits | uint64_t{1} << kHashBits;
  return {static_cast<uint32_t>(hash & (kRegisters - 1)), static_cast<uint8_t>(std::countr_zero(rest) + 1)};
}

bool is_valid(std::string_view sketch) {
  if (sketch.size() < kHeaderBytes || !sketch.starts_with("HYLL")) return false;
  const char encoding = sketch[kEncodingAt];
  return encoding == kSparse || (encoding == kDense && sketch.size() == kDenseBytes);
}

bool is_sparse(std::string_view sketch) { return sketch[kEncodingAt] == kSparse; }

std::string empty_sketch() {
  std::string sketch(kHeaderBytes, '\0');
  sketch.replace(0, 4, "HYLL");
  sketch[kEncodingAt] = kSparse;
  append_zeros(sketch, kRegisters);
  return sketch;
}

Raised would_raise(std::string_view sketch, Rank rank) {
  if (!is_sparse(sketch)) {
    return dense_register(sketch.data() + kHeaderBytes, rank.index) < rank.value ? Raised::yes : Raised::no;
  }
  const Place place = find_run(sketch, rank.index);
  if (place.at == 0) return Raised::corrupt;
  return place.run.value < rank.value ? Raised::yes : Raised::no;
}

Raised raise_dense(char* sketch, Rank rank) {
  char* registers = sketch + kHeaderBytes;
  if (dense_register(registers, rank.index) >= rank.value) return Raised::no;
  set_dense_register(registers, rank.index, rank.value);
  mark_stale(sketch);
  return Raised::yes;
}

Raised raise(std::string& sketch, Rank rank, uint64_t sparse_bytes) {
  if (!is_sparse(sketch)) return raise_dense(sketch.data(), rank);
  return raise_sparse(sketch, rank, find_run(sketch, rank.index), sparse_bytes);
}

bool raise_all(std::string& sketch, const Registers& registers, uint64_t sparse_bytes) {
  Registers higher{};
  bool sound = merge_into(higher, sketch);
  for (size_t i = 0; i < kRegisters; ++i) higher[i] = registers[i] > higher[i] ? registers[i] : 0;
  RunStart near;
  for_each_raised(higher, [&](Rank rank) {
    if (!is_sparse(sketch)) {
      raise_dense(sketch.data(), rank);
      return;
    }
    // They come in order, so each is near the one before. The run before it must be known, too.
    Place place = find_run(sketch, rank.index, near);
    if (place.at == near.at) place = find_run(sketch, rank.index);
    near = place.near;
    sound &= raise_sparse(sketch, rank, place, sparse_bytes) != Raised::corrupt;
  });
  return sound;
}

std::optional<uint64_t> cached_count(std::string_view sketch) {
  uint64_t count;
  std::memcpy(&count, sketch.data() + kCountAt, sizeof count);
  if (count >> 63 != 0) return std::nullopt;
  return count;
}

void cache_count(char* sketch, uint64_t count) { std::memcpy(sketch + kCountAt, &count, sizeof count); }

void mark_stale(char* sketch) {
  char& last = sketch[kCountAt + 7];
  last = static_cast<char>(static_cast<uint8_t>(last) | 0x80);
}

std::optional<uint64_t> count(std::string_view sketch) {
  Histogram histogram{};
  if (is_sparse(sketch)) {
    uint32_t raised = 0;
    const bool sound = for_each_raised_run(sketch, [&](uint32_t, uint8_t value, uint32_t length) {
      histogram[value] += length;
      raised += length;
    });
    if (!sound) return std::nullopt;
    histogram[0] = kRegisters - raised;
  } else {
    for (uint32_t i = 0; i < kRegisters; ++i) ++histogram[dense_register(sketch.data() + kHeaderBytes, i)];
  }
  return estimate(histogram);
}

uint64_t count(const Registers& registers) {
  Histogram histogram{};
  uint32_t raised = 0;
  for_each_raised(registers, [&](Rank rank) {
    ++histogram[rank.value & 63];
    ++raised;
  });
  histogram[0] = kRegisters - raised;
  return estimate(histogram);
}

bool merge_into(Registers& registers, std::string_view sketch) {
  if (is_sparse(sketch)) {
    return for_each_raised_run(sketch, [&](uint32_t first, uint8_t value, uint32_t length) {
      for (uint32_t i = first; i < first + length; ++i) registers[i] = std::max(registers[i], value);
    });
  }
  for (uint32_t i = 0; i < kRegisters; ++i) {
    registers[i] = std::max(registers[i], dense_register(sketch.data() + kHeaderBytes, i));
  }
  return true;
}

bool make_dense(std::string& sketch) {
  if (!is_sparse(sketch)) return true;
  std::string dense(kDenseBytes, '\0');
  dense.replace(0, kHeaderBytes, sketch, 0, kHeaderBytes);
  dense[kEncodingAt] = kDense;
  const bool sound = for_each_raised_run(sketch, [&](uint32_t first, uint8_t value, uint32_t length) {
    for (uint32_t i = first; i < first + length; ++i) set_dense_register(dense.data() + kHeaderBytes, i, value);
  });
  if (sound) sketch = std::move(dense);
  return sound;
}

std::optional<std::string> describe_runs(std::string_view sketch) {
  std::string text;
  for (size_t at = kHeaderBytes; at < sketch.size();) {
    const Run run = run_at(sketch, at);
    if (run.length == 0) return std::nullopt;
    if (!text.empty()) text += ' ';
    if (run.value > 0) {
      text += fmt::format("v:{},{}", run.value, run.length);
    } else {
      text += fmt::format("{}:{}", run.bytes == 2 ? 'Z' : 'z', run.length);
    }
    at += run.bytes;
  }
  return text;
}

// --- PFSELFTEST ---

namespace {

// Checks that registers keep the values written to them and do not affect each other.
std::optional<std::string> test_registers() {
  std::string dense = empty_sketch();
  if (!make_dense(dense)) return "TESTFAILED an empty sketch does not become dense";
  Registers expected{};
  uint64_t state = 1;
  for (int round = 0; round < 10; ++round) {
    for (uint32_t i = 0; i < kRegisters; ++i) {
      state = state * 6364136223846793005u + 1442695040888963407u;
      expected[i] = static_cast<uint8_t>(state >> 58);
      set_dense_register(dense.data() + kHeaderBytes, i, expected[i]);
    }
    for (uint32_t i = 0; i < kRegisters; ++i) {
      const uint8_t found = dense_register(dense.data() + kHeaderBytes, i);
      if (found != expected[i]) {
        return fmt::format("TESTFAILED Register {} should be {} but is {}", i, expected[i], found);
      }
    }
  }
  return std::nullopt;
}

// Checks that sparse and dense sketches of the same elements agree, and that their counts are accurate enough.
std::optional<std::string> test_estimates() {
  constexpr uint64_t kMax = 1'000'000, kSparseBytes = 3000;
  const double error = 1.04 / std::sqrt(static_cast<double>(kRegisters));
  std::string sparse = empty_sketch(), dense = empty_sketch();
  if (!make_dense(dense)) return "TESTFAILED an empty sketch does not become dense";
  uint64_t checkpoint = 1;
  for (uint64_t i = 1; i <= kMax; ++i) {
    const uint64_t element = i * 0x9e3779b97f4a7c15;
    const Rank rank = rank_of({reinterpret_cast<const char*>(&element), sizeof element});
    raise(dense, rank, kSparseBytes);
    raise(sparse, rank, kSparseBytes);
    if (i != checkpoint) continue;
    checkpoint *= 10;
    if (i < 100 && !is_sparse(sparse)) return "TESTFAILED sparse encoding not used";
    const auto one = count(dense), other = count(sparse);
    if (!one || !other || *one != *other) return "TESTFAILED dense/sparse disagree";
    const uint64_t off = *one > i ? *one - i : i - *one;
    // Allow six standard errors, and one more for small sketches, because of collisions.
    const auto most = static_cast<uint64_t>(std::ceil(error * 6 * static_cast<double>(i))) + (i <= 10 ? 1 : 0);
    if (off > most) return fmt::format("TESTFAILED Too big error. card:{} abserr:{}", i, off);
  }
  return std::nullopt;
}

}  // namespace

std::optional<std::string> self_test() {
  if (auto wrong = test_registers()) return wrong;
  return test_estimates();
}

}  // namespace holdfast::node::hyperloglog
