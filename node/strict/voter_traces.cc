#include "node/strict/voter_traces.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "common/base/text.h"

namespace holdfast::node {

namespace {

constexpr std::string_view kFormerLine = "former ";
constexpr size_t kMostFormerIds = 8;
// A position in epoch 0 ranks below all others. It stands for an AOF whose markers are unknown.
const std::vector<KeptCopy::Mark> kUnknownMarks{{0, 0}};

// The crash came before these markers were in the AOF, and other data may take their place in the stream.
void cut_marks_at(KeptCopy& copy, int64_t offset) {
  std::erase_if(copy.marks, [&](const KeptCopy::Mark& mark) { return mark.offset > offset; });
  if (copy.marks.empty()) copy.marks = kUnknownMarks;
  copy.promise.marked = copy.marks.back().epoch;
}

std::string joined_ids(const std::vector<RunId>& ids) {
  std::string text;
  for (const RunId& id : ids) text += fmt::format("{}{}", text.empty() ? "" : ",", id.view());
  return text;
}

}  // namespace

// "[former <ID>,<ID> <complete until>\n]<kept copy>"
std::optional<KeptCopy> VoterTraces::read_section() {
  std::string_view text = env_.member_file.section(kSection);
  if (!text.starts_with(kFormerLine)) return parse_kept_copy(text);
  const size_t end = text.find('\n');
  const auto words = split(text.substr(0, end), ' ');
  auto copy = end != std::string_view::npos && words.size() == 3 ? parse_kept_copy(text.substr(end + 1)) : std::nullopt;
  if (!copy) return std::nullopt;
  for (const std::string_view word : split(words[1], ',')) {
    if (const auto id = RunId::parse(word); id && former_ids_.size() < kMostFormerIds) former_ids_.push_back(*id);
  }
  complete_until_ = parse_int64(words[2]).value_or(0);
  section_has_former_ids_ = true;
  return copy;
}

void VoterTraces::write_section() {
  section_has_former_ids_ = stands_in();
  const std::string former =
      stands_in() ? fmt::format("{}{} {}\n", kFormerLine, joined_ids(former_ids_), complete_until_) : "";
  env_.member_file.put_section(kSection, former + text_of(*in_section_));
}

std::optional<KeptCopy> VoterTraces::take_over(int64_t offset, uint64_t last_epoch, const RunId& fresh_id) {
  std::optional<KeptCopy> found = in_section_ = read_section();
  // An older version carries the section along without updating it.
  if (!found || last_epoch > found->promise.promised) return std::nullopt;
  BootMemory* memory = env_.host.boot_memory();
  const auto record = memory != nullptr ? memory->read() : std::nullopt;
  auto same = record ? parse_kept_copy(record->text) : std::nullopt;
  if (same && same->promise.copy == found->promise.copy && offset >= record->number) {
    cut_marks_at(*same, offset);
    return same;
  }
  const int64_t until = to_unix_ms(env_.host.loaded_aof_synced_at()) / 1000;
  complete_until_ = stands_in() ? std::min(complete_until_, until) : until;
  // A record names either the ID with which the node last voted, or a recent one from an unfinished recovery.
  if (former_ids_.size() == kMostFormerIds) former_ids_.erase(former_ids_.begin() + 1);
  former_ids_.push_back(std::exchange(found->promise.copy, fresh_id));
  cut_marks_at(*found, offset);
  in_section_ = found;
  write_section();
  return found;
}

void VoterTraces::begin(const std::optional<RunId>& voter) {
  read_loss();
  if (BootMemory* memory = env_.host.boot_memory()) memory->erase();
  if (!in_section_) in_section_ = read_section();
  if (in_section_ && in_section_->promise.copy == voter) return;
  erase();
  env_.member_file.put_section(kSection, "");
}

// The section was brought up to date together with the memory.
bool VoterTraces::has_marks(const std::vector<KeptCopy::Mark>& marks) const {
  return in_memory_ && section_has_former_ids_ == stands_in() && in_memory_->marks == marks &&
         env_.host.durable_replication_offset();
}

void VoterTraces::update(const EpochPromise::Kept& promise, const std::vector<KeptCopy::Mark>& marks) {
  if (has_marks(marks) && in_memory_->promise == promise) return note_flush();
  const bool is_whole = !marks.empty() && env_.host.durable_replication_offset();
  const bool is_same_voter = in_section_ && in_section_->promise.copy == promise.copy;
  const std::vector<KeptCopy::Mark>& on_disk = is_whole ? marks : is_same_voter ? in_section_->marks : kUnknownMarks;
  // A former voter acknowledges nothing more, so it keeps its promises without a write for each of them.
  if (!is_same_voter || in_section_->marks != on_disk || in_section_->promise.marked != promise.marked ||
      in_section_->promise.generation != promise.generation || section_has_former_ids_ != stands_in()) {
    in_section_ = KeptCopy{{.copy = promise.copy,
                            .promised = promise.promised,
                            .leader = {},
                            .marked = promise.marked,
                            .generation = promise.generation},
                           on_disk};
    write_section();
  }

  BootMemory* memory = env_.host.boot_memory();
  if (memory == nullptr) return;
  // Until there is a record, the node acknowledges writes before the AOF has been given them.
  const auto flushed = is_behind() ? std::nullopt : env_.host.flushed_replication_offset();
  if (!is_whole || (!in_memory_ && !flushed)) return erase_memory();
  const auto before = flushed ? std::nullopt : memory->read();
  if (flushed) flushed_ = env_.stream.offset();
  in_memory_ = KeptCopy{promise, marks};
  if (!memory->write(text_of(*in_memory_), flushed.value_or(before ? before->number : INT64_MAX))) memory->erase();
}

void VoterTraces::note_flush() {
  if (flushed_ == env_.stream.offset()) return;
  const auto flushed = in_memory_ && !is_behind() ? env_.host.flushed_replication_offset() : std::nullopt;
  if (!flushed) return;
  env_.host.boot_memory()->set_number(*flushed);
  flushed_ = env_.stream.offset();
}

int64_t VoterTraces::countable() const {
  const int64_t executed = env_.stream.offset();
  return in_memory_ && !env_.host.flushed_replication_offset() ? std::min(executed, flushed_) : executed;
}

void VoterTraces::acknowledge_ahead(int64_t offset) {
  ahead_ = offset;
  if (in_memory_) env_.host.boot_memory()->set_number(offset);
}

void VoterTraces::data_replaced() {
  erase_memory();
  if (!in_section_) return;
  in_section_->marks = kUnknownMarks;
  write_section();
}

void VoterTraces::erase() {
  stop_standing_in();
  erase_memory();
  if (std::exchange(in_section_, std::nullopt)) env_.member_file.put_section(kSection, "");
}

void VoterTraces::erase_memory() {
  if (std::exchange(in_memory_, std::nullopt)) env_.host.boot_memory()->erase();
}

// --- The report of a possible loss.

// "<epoch> <since> <time>"
void VoterTraces::read_loss() {
  const auto words = split(trim(env_.member_file.section(kLossSection)), ' ');
  if (words.size() != 3) return;
  const auto epoch = parse_uint64(words[0]);
  const auto since = parse_int64(words[1]), time = parse_int64(words[2]);
  if (epoch && since && time) loss_ = Loss{*epoch, *since, *time};
}

void VoterTraces::fenced(uint64_t epoch) {
  if (!stands_in() || (loss_ && loss_->epoch == epoch)) return;
  // The sentinels show a loss for a day, and a second power failure must not hide the first.
  constexpr int64_t kDay = int64_t{24} * 3600;
  const int64_t now = to_unix_ms(env_.clock.wall_now()) / 1000;
  const bool has_recent_loss = loss_ && loss_->time > now - kDay;
  loss_ = Loss{epoch, has_recent_loss ? std::min(loss_->since, complete_until_) : complete_until_, now};
  env_.member_file.put_section(kLossSection, fmt::format("{} {} {}\n", epoch, loss_->since, loss_->time));
  env_.warning(
      "The group is recovering from this node's data files, which may be missing the last writes before its crash.");
}

std::string VoterTraces::info() const {
  std::string text;
  if (stands_in()) {
    text = fmt::format("strict_former_copies:{}\r\nstrict_complete_until:{}\r\n", joined_ids(former_ids_),
                       complete_until_);
  }
  text += fmt::format("strict_loss_epoch:{}\r\n", loss_ ? loss_->epoch : 0);
  if (loss_) text += fmt::format("strict_loss_since:{}\r\nstrict_loss_time:{}\r\n", loss_->since, loss_->time);
  return text;
}

}  // namespace holdfast::node
