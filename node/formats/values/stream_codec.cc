// Streams. Holdfast writes type 19, and in Redis's dialect 26 for one with producer state. Type 15 lacks what is marked
// "since 19" below; 21, 26 and 27 are of Redis 7.2, 8.6 and 8.8.
//
//   count of blocks | per block: its ID as a string of 16 bytes (big endian), its listpack as a string
//   number of entries | last ID
//   first ID | greatest deleted ID | entries ever added                                   since 19
//   count of groups | per group:
//     name | last delivered ID | entries read (since 19; 2^64 - 1: not known)
//     count of pending entries | per entry: ID (16 bytes), delivery time (8 bytes, ms), deliveries
//     count of consumers | per consumer:
//       name | seen time (8 bytes, ms) | active time (8 bytes, ms; since 21)
//       count of pending entries | IDs (16 bytes)
//     count of released entries | IDs (16 bytes)                                          since 27
//   what finds entries that producers add twice:                                          since 26
//     seconds to remember | most IDs to remember | count of producers | per producer:
//       name | count | per entry: its producer's ID for it, its ID
//     entries ever added so | of these, found to be there already
//
// A released entry is pending without a consumer. Here it belongs to a consumer without a name, as XPENDING shows it.
// That consumer's IDs are listed in the order of their release.
//
// Two auxiliary fields may follow type 19: the part about producers, and then the active times of all consumers in the
// order above. Other servers skip these fields in a file, and ignore them in a DUMP payload.
//
// Unless stated otherwise, IDs are two lengths, and counts are lengths.
#include <algorithm>
#include <utility>
#include <vector>

#include "node/collections/stream_object.h"
#include "node/formats/primitives/rdb_format.h"
#include "node/formats/values/stream_commands.h"
#include "node/formats/values/value_codec.h"

namespace holdfast::node {

namespace {

// The opcode of an auxiliary field, and the field's name with its length.
constexpr std::string_view kProducersField = "\xfa\x10stream-producers";
constexpr std::string_view kActivityField = "\xfa\x0fstream-activity";
constexpr size_t kTimeBytes = 8;

bool read_id(RdbDecoder& in, StreamId& id) { return in.read_length(id.ms) && in.read_length(id.seq); }

bool read_raw_id(RdbDecoder& in, StreamId& id) {
  char bytes[StreamId::kBytes];
  if (!in.read_bytes(bytes, sizeof bytes)) return false;
  id = StreamId::from_key(bytes);
  return true;
}

bool read_time(RdbDecoder& in, int64_t& ms) {
  uint64_t bits = 0;
  if (!in.read_little_endian(bits, 8)) return false;
  ms = static_cast<int64_t>(bits);
  return true;
}

class StreamReader {
 public:
  StreamReader(RdbDecoder& in, uint8_t type) : in_(in), type_(type) {}

  bool run(std::optional<Value>& value) {
    if (!read_blocks() || !read_header() || !read_groups()) return false;
    if (type_ >= rdb::kTypeStream4 && !read_producers()) return false;
    if (type_ == rdb::kTypeStream2 && !(read_producers_field() && read_activity_field())) return false;
    value = Value::object(std::move(stream_));
    return true;
  }

 private:
  bool read_blocks();
  bool read_header();
  bool read_groups();
  bool read_group();
  bool read_pending(StreamGroup::Pending& pending);
  bool read_consumer(StreamGroup& group, const StreamGroup::Pending& pending);
  bool read_assigned(StreamGroup& group, StreamConsumer& consumer, const StreamGroup::Pending& pending, uint64_t count);
  bool read_released(StreamGroup& group, const StreamGroup::Pending& pending);
  bool read_producers_field();
  bool read_activity_field();
  bool read_producers();
  bool read_producer(StreamProducers& producers);

  RdbDecoder& in_;
  const uint8_t type_;
  std::unique_ptr<StreamObject> stream_ = std::make_unique<StreamObject>();
  std::vector<StreamConsumer*> consumers_;  // in the order of the file
};

bool StreamReader::read_blocks() {
  uint64_t count = 0;
  if (!in_.read_length(count)) return false;
  for (; count > 0; --count) {
    std::string_view text;
    if (!in_.read_text(text)) return false;
    if (text.size() != StreamId::kBytes) return in_.corrupt("Stream node key entry is not the size of a stream ID");
    const StreamId id = StreamId::from_key(text.data());
    if (!in_.read_text(text)) return false;
    Listpack pack = in_.load_listpack(text);
    if (!pack) return in_.corrupt("Stream listpack integrity check failed.");
    in_.drop_if_large(stream_);
    const auto mended = stream_->load_node(id, std::move(pack));
    if (!mended) return in_.corrupt(fmt::format("Stream listpack integrity check failed: {}", mended.error().text));
    if (*mended)
      in_.note_correction(fmt::format("the block {} counted other entries than it has", std::string_view(id.text())));
  }
  return true;
}

bool StreamReader::read_header() {
  StreamObject::Header header;
  if (!in_.read_length(header.length) || !read_id(in_, header.last_id)) return false;
  if (type_ >= rdb::kTypeStream2) {
    uint64_t added = 0;
    StreamId first, deleted;  // the first follows from the blocks
    if (!read_id(in_, first) || !read_id(in_, deleted) || !in_.read_length(added)) return false;
    header.max_deleted_id = deleted;
    header.entries_added = added;
  }
  if (std::string corrected = stream_->load_end(header); !corrected.empty()) in_.note_correction(std::move(corrected));
  return true;
}

bool StreamReader::read_groups() {
  uint64_t count = 0;
  if (!in_.read_length(count)) return false;
  for (; count > 0; --count) {
    if (!read_group()) return false;
  }
  return true;
}

bool StreamReader::read_group() {
  std::string name;
  StreamId last_id;
  uint64_t entries_read = 0;
  if (!in_.read_string(name) || !read_id(in_, last_id)) return false;
  if (type_ >= rdb::kTypeStream2) {
    if (!in_.read_length(entries_read)) return false;
  } else {
    const auto known = stream_->entries_up_to(last_id);
    entries_read = known ? *known : static_cast<uint64_t>(StreamGroup::kUnknown);
  }
  if (!stream_->create_group(name, last_id, StreamGroup::known_count(entries_read))) {
    return in_.corrupt(fmt::format("Duplicated consumer group name {}", name));
  }
  const auto group = stream_->edit_group(name);
  StreamGroup::Pending pending;
  uint64_t consumers = 0;
  if (!read_pending(pending) || !in_.read_length(consumers)) return false;
  for (; consumers > 0; --consumers) {
    if (!read_consumer(*group, pending)) return false;
  }
  if (type_ >= rdb::kTypeStream5 && !read_released(*group, pending)) return false;
  return group->pending().size() == pending.size() || in_.corrupt("NACK entry without consumer");
}

bool StreamReader::read_pending(StreamGroup::Pending& pending) {
  uint64_t count = 0;
  if (!in_.read_length(count)) return false;
  for (; count > 0; --count) {
    StreamId id;
    PendingEntry entry;
    if (!read_raw_id(in_, id) || !read_time(in_, entry.delivered_ms) || !in_.read_length(entry.deliveries))
      return false;
    if (!pending.insert(id, entry)) return in_.corrupt("Duplicated global PEL entry loading stream consumer group");
  }
  return true;
}

bool StreamReader::read_consumer(StreamGroup& group, const StreamGroup::Pending& pending) {
  std::string name;
  int64_t seen_ms = 0, active_ms = 0;
  uint64_t count = 0;
  if (!in_.read_string(name) || !read_time(in_, seen_ms)) return false;
  if (type_ >= rdb::kTypeStream3 && !read_time(in_, active_ms)) return false;
  if (!in_.read_length(count)) return false;
  if (group.find_consumer(name) != nullptr) return in_.corrupt("Duplicate stream consumer detected");
  StreamConsumer& consumer = group.create_consumer(name, seen_ms);
  consumer.active_ms = type_ >= rdb::kTypeStream3 ? active_ms : seen_ms;
  consumers_.push_back(&consumer);
  return read_assigned(group, consumer, pending, count);
}

bool StreamReader::read_assigned(StreamGroup& group, StreamConsumer& consumer, const StreamGroup::Pending& pending,
                                 uint64_t count) {
  for (; count > 0; --count) {
    StreamId id;
    if (!read_raw_id(in_, id)) return false;
    const auto entry = pending.find(id);
    if (!entry) return in_.corrupt("Consumer entry not found in group global PEL");
    if (group.pending().contains(id)) {
      return in_.corrupt("Duplicated consumer PEL entry loading a stream consumer group");
    }
    group.assign(id, consumer, entry->delivered_ms, entry->deliveries);
  }
  return true;
}

bool StreamReader::read_released(StreamGroup& group, const StreamGroup::Pending& pending) {
  uint64_t count = 0;
  if (!in_.read_length(count)) return false;
  if (count == 0) return true;
  return read_assigned(group, group.unnamed(), pending, count);
}

bool StreamReader::read_producers_field() {
  if (!in_.skip_if_next(kProducersField)) return in_.ok();
  uint64_t bytes = 0;
  if (!in_.read_length(bytes)) return false;
  const uint64_t start = in_.offset();
  if (!read_producers()) return false;
  return in_.offset() - start == bytes || in_.corrupt("The producer state of a stream has the wrong length");
}

bool StreamReader::read_activity_field() {
  if (!in_.skip_if_next(kActivityField)) return in_.ok();
  uint64_t bytes = 0;
  if (!in_.read_length(bytes)) return false;
  if (bytes != consumers_.size() * kTimeBytes) return in_.corrupt("The active times of a stream have the wrong length");
  return std::ranges::all_of(consumers_, [&](StreamConsumer* consumer) { return read_time(in_, consumer->active_ms); });
}

bool StreamReader::read_producers() {
  uint64_t seconds = 0, entries = 0, count = 0, added = 0, duplicates = 0;
  if (!in_.read_length(seconds) || !in_.read_length(entries) || !in_.read_length(count)) return false;
  const auto within = [](uint64_t value, int64_t most) {
    return std::clamp<int64_t>(static_cast<int64_t>(std::min<uint64_t>(value, INT64_MAX)), 1, most);
  };
  StreamProducers producers({.seconds = within(seconds, ProducerMemory::kMaxSeconds),
                             .entries = within(entries, ProducerMemory::kMaxEntries)});
  for (; count > 0; --count) {
    if (!read_producer(producers)) return false;
  }
  if (!in_.read_length(added) || !in_.read_length(duplicates)) return false;
  producers.set_counts(added, duplicates);
  // Redis writes this part for every stream, even if it has never had a producer.
  if (type_ >= rdb::kTypeStream4 && !producers.has_state() && added == 0) return true;
  stream_->change_producers(producers.limits(), [&](StreamProducers& kept) { kept = std::move(producers); });
  return true;
}

bool StreamReader::read_producer(StreamProducers& producers) {
  constexpr int64_t kNoneIsOld = 0;
  std::string producer, name;
  uint64_t count = 0;
  StreamId id;
  if (!in_.read_string(producer) || !in_.read_length(count)) return false;
  for (; count > 0; --count) {
    if (!in_.read_string(name) || !read_id(in_, id)) return false;
    producers.add(producer, name, id, kNoneIsOld);
  }
  return true;
}

void put_id(RdbOutput& out, StreamId id) {
  out.put_length(id.ms);
  out.put_length(id.seq);
}

void put_raw_id(RdbOutput& out, StreamId id) {
  const auto key = id.key();
  out.put_bytes({key.data(), key.size()});
}

SlicedWrite put_group(RdbOutput& out, std::string_view name, const StreamGroup& group, uint8_t type) {
  out.put_string(name);
  put_id(out, group.last_id);
  out.put_length(static_cast<uint64_t>(group.entries_read));
  out.put_length(group.pending().size());
  for (auto at = group.pending().first(); at; at.next()) {
    put_raw_id(out, at.id());
    out.put_little_endian(static_cast<uint64_t>(at->delivered_ms), 8);
    out.put_length(at->deliveries);
    co_await std::suspend_always();
  }
  out.put_length(group.consumers().size());
  for (const auto& [consumer_name, consumer] : group.consumers()) {
    out.put_string(consumer_name);
    out.put_little_endian(static_cast<uint64_t>(consumer->seen_ms), 8);
    if (type >= rdb::kTypeStream3) out.put_little_endian(static_cast<uint64_t>(consumer->active_ms), 8);
    out.put_length(consumer->pending.size());
    for (SavedPendingOrder order(group, *consumer); !order.done();) {
      if (const auto id = order.step()) put_raw_id(out, *id);
      co_await std::suspend_always();
    }
  }
}

SlicedWrite put_producers(RdbOutput& out, const StreamProducers& producers) {
  out.put_length(static_cast<uint64_t>(producers.limits().seconds));
  out.put_length(static_cast<uint64_t>(producers.limits().entries));
  out.put_length(producers.all().size());
  for (const auto& [name, ids] : producers.all()) {
    out.put_string(name);
    out.put_length(ids->all().size());
    for (const IdempotentIds::Slot& slot : ids->all()) {
      out.put_string(slot.name);
      put_id(out, slot.id);
    }
    co_await std::suspend_always();
  }
  out.put_length(producers.added());
  out.put_length(producers.duplicates());
}

// Counts bytes, and passes them on if it has a target. Strings are never encoded, so the count is exact.
class MeasuredOutput final : public RdbOutput {
 public:
  explicit MeasuredOutput(RdbOutput* target) : target_(target) {}
  void put_bytes(std::string_view bytes) override {
    count_ += bytes.size();
    if (target_ != nullptr) target_->put_bytes(bytes);
  }
  void put_string(std::string_view text) override {
    put_length(text.size());
    put_bytes(text);
  }
  uint64_t count() const { return count_; }

 private:
  RdbOutput* target_;
  uint64_t count_ = 0;
};

SlicedWrite put_producers_field(RdbOutput& out, const StreamProducers& producers) {
  MeasuredOutput trial(nullptr), value(&out);
  SlicedWrite measuring = put_producers(trial, producers);
  while (measuring.resume()) co_await std::suspend_always();
  out.put_bytes(kProducersField);
  out.put_length(trial.count());
  SlicedWrite writing = put_producers(value, producers);
  while (writing.resume()) co_await std::suspend_always();
}

// Writes nothing if each active time equals the seen time, which a reader assumes without this field.
SlicedWrite put_activity_field(RdbOutput& out, const StreamObject& stream) {
  std::vector<int64_t> times;
  bool needed = false;
  for (const auto& [group_name, group] : stream.groups()) {
    for (const auto& [name, consumer] : group->consumers()) {
      times.push_back(consumer->active_ms);
      needed |= consumer->active_ms != consumer->seen_ms;
      co_await std::suspend_always();
    }
  }
  if (!needed) co_return;
  out.put_bytes(kActivityField);
  out.put_length(times.size() * kTimeBytes);
  for (const int64_t time : times) {
    out.put_little_endian(static_cast<uint64_t>(time), kTimeBytes);
    co_await std::suspend_always();
  }
}

RequiredFeatures stream_features(const Value& value) {
  const StreamProducers* producers = static_cast<const StreamObject&>(value.object()).producers();
  return {.producers = producers != nullptr && producers->has_state()};
}

uint8_t stream_rdb_type(const Value& value, RdbDialect dialect) {
  return stream_features(value).producers && dialect == RdbDialect::redis ? rdb::kTypeStream4 : rdb::kTypeStream2;
}

bool read_rdb_stream(RdbDecoder& in, const EncodingLimits&, std::optional<Value>& value) {
  return StreamReader(in, rdb::kTypeStream).run(value);
}

bool read_rdb_stream_2(RdbDecoder& in, const EncodingLimits&, std::optional<Value>& value) {
  return StreamReader(in, rdb::kTypeStream2).run(value);
}

bool read_rdb_stream_3(RdbDecoder& in, const EncodingLimits&, std::optional<Value>& value) {
  return StreamReader(in, rdb::kTypeStream3).run(value);
}

bool read_rdb_stream_4(RdbDecoder& in, const EncodingLimits&, std::optional<Value>& value) {
  return StreamReader(in, rdb::kTypeStream4).run(value);
}

bool read_rdb_stream_5(RdbDecoder& in, const EncodingLimits&, std::optional<Value>& value) {
  return StreamReader(in, rdb::kTypeStream5).run(value);
}

SlicedWrite write_rdb_stream(RdbOutput& out, const Value& value, RdbDialect dialect) {
  const auto& stream = static_cast<const StreamObject&>(value.object());
  const uint8_t type = stream_rdb_type(value, dialect);
  out.put_length(stream.nodes().size());
  for (auto at = stream.nodes().first(); at; at.next()) {
    const auto key = at.id().key();
    out.put_string({key.data(), key.size()});
    out.put_string((*at)->pack().bytes());
    co_await std::suspend_always();
  }
  out.put_length(stream.size());
  put_id(out, stream.last_id());
  put_id(out, stream.first_id());
  put_id(out, stream.max_deleted_id());
  out.put_length(stream.entries_added());
  out.put_length(stream.groups().size());
  for (const auto& [name, group] : stream.groups()) {
    SlicedWrite writing = put_group(out, name, *group, type);
    while (writing.resume()) co_await std::suspend_always();
  }
  if (stream.producers() != nullptr) {
    const auto put = type == rdb::kTypeStream4 ? put_producers : put_producers_field;
    SlicedWrite writing = put(out, *stream.producers());
    while (writing.resume()) co_await std::suspend_always();
  }
  if (type >= rdb::kTypeStream3) co_return;
  SlicedWrite writing = put_activity_field(out, stream);
  while (writing.resume()) co_await std::suspend_always();
}

void digest_stream(DigestInput& digest, const Value& value) {
  const auto& stream = static_cast<const StreamObject&>(value.object());
  for (StreamRange range(stream, kFirstStreamId, kLastStreamId); range.next();) {
    digest.ordered(fmt::format("{}.{}", range.id().ms, range.id().seq));
    range.for_each_field([&](const Listpack::Element& field, const Listpack::Element& text) {
      Listpack::Scratch scratch;
      digest.ordered(field.view(scratch));
      digest.ordered(text.view(scratch));
    });
  }
}

constexpr std::array kStreamRdbTypes = {
    RdbValueType{rdb::kTypeStream, "stream-listpacks", read_rdb_stream},
    RdbValueType{rdb::kTypeStream2, "stream-listpacks-2", read_rdb_stream_2},
    RdbValueType{rdb::kTypeStream3, "stream-listpacks-3", read_rdb_stream_3},
    RdbValueType{rdb::kTypeStream4, "stream-listpacks-4", read_rdb_stream_4},
    RdbValueType{rdb::kTypeStream5, "stream-listpacks-5", read_rdb_stream_5},
};

}  // namespace

constinit const ValueCodec kStreamCodec = {
    .type = ValueType::stream,
    .rdb_types = kStreamRdbTypes,
    .rdb_type = stream_rdb_type,
    .write_rdb = write_rdb_stream,
    .write_commands = write_stream_commands,
    .digest_type = 6,
    .digest = digest_stream,
    .required_features = stream_features,
};

}  // namespace holdfast::node
