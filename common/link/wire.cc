#include "common/link/wire.h"

#include <algorithm>
#include <array>

#include "common/link/delivery.h"

namespace holdfast::link {

namespace {

constexpr std::string_view kRefused = "REFUSED ";
constexpr std::array<std::string_view, 4> kRefusals = {"ended", "unknown_history", "write_lost", "receipt_gone"};

uint64_t unsigned_of(int64_t offset) { return static_cast<uint64_t>(offset); }

}  // namespace

void wrap_frame(std::string& output, size_t begin, const Frame& frame, size_t absent_bytes) {
  // The length comes first, but is known last: the fields leave room for it.
  char head[8 * kMaxNumberBytes];
  char* const fields = head + kMaxNumberBytes;
  char* end = fields;
  for (const uint64_t number : {uint64_t{frame.flags}, frame.number, frame.answered, frame.answered - frame.keep,
                                frame.window, unsigned_of(frame.offset), uint64_t{frame.notes.size()}}) {
    end = put_number(end, number);
  }
  if (!frame.notes.empty()) output.insert(begin, frame.notes);
  char length[kMaxNumberBytes];
  char* const length_end = put_number(length, static_cast<size_t>(end - fields) + output.size() - begin + absent_bytes);
  const char* const start = std::copy_backward(length, length_end, fields);
  output.insert(begin, start, static_cast<size_t>(end - start));
}

Result<std::optional<Frame>> take_frame(std::string_view& input) {
  std::string_view rest = input;
  uint64_t missing_bytes = 0;
  auto frame = take_frame_start(rest, missing_bytes);
  if (missing_bytes > 0) return std::nullopt;
  input = rest;
  return frame;
}

Result<std::optional<Frame>> take_frame_start(std::string_view& input, uint64_t& missing_bytes) {
  Reader outer(input);
  const uint64_t length = outer.number();
  if (outer.ok() ? length > INT64_MAX : input.size() >= Reader::kLongestNumber)
    return fail("a frame has an invalid length");
  missing_bytes = length - std::min<uint64_t>(length, outer.rest().size());
  Reader body(outer.bytes(length - missing_bytes));
  if (!outer.ok()) return std::nullopt;
  Frame frame;
  frame.flags = static_cast<uint8_t>(body.number());
  frame.number = body.number();
  frame.answered = body.number();
  const uint64_t kept = body.number();
  frame.keep = frame.answered - kept;
  frame.window = body.number();
  frame.offset = body.offset();
  frame.notes = body.string();
  frame.payload = body.rest();
  if (!body.ok() && missing_bytes > 0) return std::nullopt;
  if (!body.ok() || kept > frame.answered) return fail("a frame has an invalid head");
  input = outer.rest();
  return frame;
}

void put_note(std::string& notes, const Note& note) {
  put_string(notes, note.key);
  put_string(notes, note.command);
}

std::optional<Note> take_note(std::string_view& notes) {
  Reader reader(notes);
  const Note note{reader.string(), reader.string()};
  if (!reader.ok()) return std::nullopt;
  notes = reader.rest();
  return note;
}

std::string text_of(const Welcome& welcome) {
  std::string text;
  put_word(text, welcome.link);
  return text.append(welcome.history.view());
}

std::optional<Welcome> parse_welcome(std::string_view text) {
  Reader reader(text);
  const LinkId link = reader.word();
  const auto history = RunId::parse(reader.rest());
  if (!reader.ok() || !history) return std::nullopt;
  return Welcome{link, *history};
}

std::string error_of(Refusal refusal) {
  return fmt::format("{}{}", kRefused, kRefusals.at(static_cast<size_t>(refusal)));
}

std::optional<Refusal> parse_refusal(std::string_view error) {
  if (!error.starts_with(kRefused)) return std::nullopt;
  const auto found = std::ranges::find(kRefusals, error.substr(kRefused.size()));
  return found == kRefusals.end() ? Refusal::ended : static_cast<Refusal>(found - kRefusals.begin());
}

std::array<char, ChunkHead::kBytes> bytes_of(const ChunkHead& head) {
  std::array<char, ChunkHead::kBytes> bytes{static_cast<char>(head.kind), static_cast<char>(head.body_bytes),
                                            static_cast<char>(head.body_bytes >> 8),
                                            static_cast<char>(head.body_bytes >> 16)};
  const uint64_t word = boost::endian::native_to_little(head.acknowledged);
  std::memcpy(&bytes[4], &word, sizeof word);
  return bytes;
}

std::optional<ChunkHead> parse_chunk_head(std::string_view bytes) {
  if (bytes.size() != ChunkHead::kBytes) return std::nullopt;
  const auto at = [&](size_t i) { return size_t{static_cast<uint8_t>(bytes[i])}; };
  const ChunkHead head{static_cast<ChunkHead::Kind>(at(0)), at(1) | at(2) << 8 | at(3) << 16,
                       Reader(bytes.substr(4)).word()};
  const bool fits =
      (head.kind == ChunkHead::Kind::input && head.body_bytes <= ChunkHead::kMaxBody) ||
      (head.kind == ChunkHead::Kind::setup && head.body_bytes > 0 && head.body_bytes <= Setup::kMaxBytes) ||
      (head.kind == ChunkHead::Kind::patience && head.body_bytes == sizeof(uint64_t)) ||
      (head.kind == ChunkHead::Kind::quarantine && head.body_bytes > 0 && head.body_bytes % sizeof(uint64_t) == 0 &&
       head.body_bytes <= (1 + ChunkHead::kMaxQuarantined) * sizeof(uint64_t)) ||
      (head.kind == ChunkHead::Kind::deliveries && head.body_bytes > 0 && head.body_bytes % Delivery::kBytes == 0 &&
       head.body_bytes <= Delivery::kMaxInChunk * Delivery::kBytes) ||
      (head.kind == ChunkHead::Kind::last && head.body_bytes == 0);
  return fits ? std::optional(head) : std::nullopt;
}

std::string text_of(const Setup& setup) {
  std::string text;
  for (const uint64_t number : {setup.note_bytes, setup.keep, setup.answered, setup.sent, setup.waited_ms}) {
    put_number(text, number);
  }
  return text;
}

std::optional<Setup> parse_setup(std::string_view text) {
  Reader reader(text);
  const Setup setup{reader.number(), reader.number(), reader.number(), reader.number(), reader.number()};
  if (!reader.finished() || setup.keep > setup.answered || setup.answered > setup.sent) return std::nullopt;
  return setup;
}

std::string text_of(const Claim& claim) {
  std::string text;
  put_word(text, claim.link);
  text += claim.history.view();
  for (const uint64_t number :
       {claim.frames, unsigned_of(claim.offset), unsigned_of(claim.written), uint64_t{claim.in_flight}}) {
    put_number(text, number);
  }
  return text;
}

std::optional<Claim> parse_claim(std::string_view text) {
  Reader reader(text);
  const LinkId link = reader.word();
  const auto history = RunId::parse(reader.bytes(RunId::kLength));
  if (!history) return std::nullopt;
  const Claim claim{link, *history, reader.number(), reader.offset(), reader.offset(), reader.number() != 0};
  return reader.finished() ? std::optional(claim) : std::nullopt;
}

void put_receipt(std::string& to, const Receipt& receipt) {
  put_word(to, receipt.link);
  put_number(to, receipt.last);
  put_number(to, receipt.last - receipt.acknowledged);
  put_number(to, unsigned_of(receipt.offset));
  to += receipt.frames;
}

std::optional<Receipt> parse_receipt(std::string_view text) {
  Reader reader(text);
  Receipt receipt;
  receipt.link = reader.word();
  receipt.last = reader.number();
  const uint64_t unacknowledged = reader.number();
  receipt.acknowledged = receipt.last - unacknowledged;
  receipt.offset = reader.offset();
  receipt.frames = reader.rest();
  if (!reader.ok() || unacknowledged > receipt.last) return std::nullopt;
  return are_frames_up_to(receipt.frames, receipt.last) ? std::optional(receipt) : std::nullopt;
}

bool are_frames_up_to(std::string_view text, uint64_t last) {
  uint64_t number = 0;
  while (!text.empty()) {
    const auto frame = take_frame(text);
    if (!frame || !*frame || (*frame)->number == 0 || (number != 0 && (*frame)->number != number + 1)) return false;
    number = (*frame)->number;
  }
  return number == 0 || number == last;
}

uint64_t first_number(std::string_view frames, uint64_t otherwise) {
  if (frames.empty()) return otherwise;
  Reader reader(frames);
  reader.number();  // the length
  reader.number();  // the flags
  return reader.number();
}

std::string_view frames_after(std::string_view frames, uint64_t number) {
  Reader reader(frames);
  for (uint64_t next = first_number(frames, 0); next <= number && reader.ok() && !reader.rest().empty(); ++next) {
    reader.string();
  }
  return reader.rest();
}

}  // namespace holdfast::link
