#include "common/link/reproduced_reads.h"

#include <algorithm>
#include <array>
#include <bit>
#include <cstring>
#include <utility>

namespace holdfast::link {

namespace {

constexpr size_t kMaxRestoredBytes = 8 * 1024 * 1024;  // more than any receipt has

uint64_t scrambled(uint64_t value) {
  value *= 0x9e37'79b9'7f4a'7c15;
  return value ^ (value >> 32);
}

uint64_t hash_of_line(std::string_view line) {
  static_assert(std::endian::native == std::endian::little);
  uint64_t hash = line.size(), word = 0;
  // The processor works on independent lanes in parallel.
  if (std::array<uint64_t, 4> lanes{}; line.size() >= 2 * sizeof lanes) {
    while (line.size() >= sizeof lanes) {
#pragma GCC unroll 4
      for (uint64_t& lane : lanes) {
        std::memcpy(&word, line.data(), sizeof word);
        lane = scrambled(lane ^ word);
        line.remove_prefix(sizeof word);
      }
    }
    for (const uint64_t lane : lanes) hash = scrambled(hash ^ lane);
  }
  for (; line.size() >= sizeof word; line.remove_prefix(sizeof word)) {
    std::memcpy(&word, line.data(), sizeof word);
    hash = scrambled(hash ^ word);
  }
  word = 0;
  std::memcpy(&word, line.data(), line.size());
  return scrambled(scrambled(hash) ^ word);
}

// Ignores the order of the lines, because each node returns the elements of a hash table in its own order.
uint64_t checksum_of(std::string_view reply) {
  uint64_t sum = 0;
  while (!reply.empty()) {
    const size_t length = std::min(reply.find('\n'), reply.size() - 1) + 1;
    sum += hash_of_line(reply.substr(0, length));
    reply.remove_prefix(length);
  }
  return sum;
}

}  // namespace

bool put_abridged(std::string& to, const Receipt& receipt, bool logged, std::span<const Read> reads,
                  const Reproduce& reproduce) {
  put_word(to, receipt.link);
  put_number(to, receipt.last);
  put_number(to, uint64_t{logged});
  size_t done = 0;
  for (const Read& read : reads) {
    if (read.at < done || read.at >= receipt.frames.size()) continue;
    const std::string_view reply = reproduce(read.request);
    if (reply.empty() || !receipt.frames.substr(read.at, read.bytes).starts_with(reply)) continue;
    put_string(to, receipt.frames.substr(done, read.at - done));
    put_string(to, read.request);
    put_number(to, reply.size());
    put_word(to, checksum_of(reply));
    done = read.at + reply.size();
  }
  if (done > 0) put_string(to, receipt.frames.substr(done));
  return done > 0;
}

std::optional<AbridgedFrames> parse_abridged(std::string_view text) {
  Reader reader(text);
  const AbridgedFrames abridged{reader.word(), reader.number(), reader.number() != 0, reader.rest()};
  return reader.ok() ? std::optional(abridged) : std::nullopt;
}

void ReceiptAssembler::restore(const AbridgedFrames& abridged, const Reproduce& reproduce) {
  Reader reader(abridged.parts);
  std::string frames(reader.string());
  while (reader.ok() && !reader.finished()) {
    const std::string_view request = reader.string();
    const uint64_t bytes = reader.number(), checksum = reader.word();
    const std::string_view following = reader.string();
    const uint64_t total = frames.size() + bytes + following.size();
    if (!reader.ok() || total > kMaxRestoredBytes) return;
    const std::string_view reply = reproduce(request);
    if (reply.size() != bytes || checksum_of(reply) != checksum) return;
    frames.reserve(total);
    frames.append(reply).append(following);
  }
  if (!are_frames_up_to(frames, abridged.last)) return;
  link_ = abridged.link;
  last_ = abridged.last;
  frames_ = std::move(frames);
}

std::optional<Receipt> ReceiptAssembler::assemble(std::string_view text, std::string& storage) {
  auto receipt = parse_receipt(text);
  if (frames_.empty()) return receipt;
  storage = std::exchange(frames_, {});
  if (receipt && receipt->link == link_ && receipt->last == last_) receipt->frames = storage;
  return receipt;
}

}  // namespace holdfast::link
