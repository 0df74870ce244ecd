#include "node/formats/values/stream_commands.h"

#include <algorithm>

#include "node/collections/stream_object.h"

namespace holdfast::node {

namespace {

SlicedWrite put_entries(CommandOutput& out, std::string_view key, const StreamObject& stream) {
  constexpr StreamId kMin{0, 1};
  if (stream.size() == 0) {  // made by an entry that goes at once
    const StreamId::Text id = std::max(stream.last_id(), kMin).text();
    out.put(std::array<std::string_view, 7>{"XADD", key, "MAXLEN", "0", id, "x", "y"});
    co_return;
  }
  for (StreamRange range(stream, kFirstStreamId, kLastStreamId); range.next();) {
    out.begin(3 + 2 * range.field_count());
    out.word("XADD");
    out.word(key);
    out.word(range.id().text());
    range.for_each_field([&](const Listpack::Element& field, const Listpack::Element& value) {
      Listpack::Scratch scratch;
      out.word(field.view(scratch));
      out.word(value.view(scratch));
    });
    out.end();
    co_await std::suspend_always();
  }
}

SlicedWrite put_group_commands(CommandOutput& out, std::string_view key, std::string_view name,
                               const StreamGroup& group) {
  const std::string entries_read = std::to_string(group.entries_read);
  out.put(std::array<std::string_view, 7>{"XGROUP", "CREATE", key, name, group.last_id.text(), "ENTRIESREAD",
                                          entries_read});
  for (const auto& [consumer_name, consumer] : group.consumers()) {
    // The first claim of a released entry creates its stand-in consumer. CREATECONSUMER would create a real one.
    if (!consumer->is_nobody()) {
      out.put(std::array<std::string_view, 5>{"XGROUP", "CREATECONSUMER", key, name, consumer_name});
    }
    for (SavedPendingOrder order(group, *consumer); !order.done();) {
      co_await std::suspend_always();
      const auto id = order.step();
      if (!id) continue;
      const PendingEntry& entry = *group.pending().find(*id);
      const std::string time = std::to_string(entry.delivered_ms);
      const std::string deliveries = std::to_string(entry.deliveries);
      out.put(std::array<std::string_view, 12>{"XCLAIM", key, name, consumer_name, "0", id->text(), "TIME", time,
                                               "RETRYCOUNT", deliveries, "JUSTID", "FORCE"});
    }
  }
}

SlicedWrite put_producer_commands(CommandOutput& out, std::string_view key, const StreamProducers& producers) {
  const std::string seconds = std::to_string(producers.limits().seconds);
  const std::string most = std::to_string(producers.limits().entries);
  out.put(std::array<std::string_view, 6>{"XCFGSET", key, "IDMP-DURATION", seconds, "IDMP-MAXSIZE", most});
  for (const auto& [producer, ids] : producers.all()) {
    for (const IdempotentIds::Slot& slot : ids->all()) {
      out.put(std::array<std::string_view, 5>{"XIDMPRECORD", key, producer, slot.name, slot.id.text()});
    }
    co_await std::suspend_always();
  }
}

}  // namespace

SlicedWrite write_stream_commands(CommandOutput& out, std::string_view key, const Value& value) {
  const auto& stream = static_cast<const StreamObject&>(value.object());
  SlicedWrite entries = put_entries(out, key, stream);
  while (entries.resume()) co_await std::suspend_always();
  const std::string added = std::to_string(stream.entries_added());
  // After XSETID has moved the last ID back, deleted entries may lie beyond it, but a single command cannot set that.
  const StreamId deleted = stream.max_deleted_id(), last = stream.last_id();
  out.put(std::array<std::string_view, 7>{"XSETID", key, std::max(deleted, last).text(), "ENTRIESADDED", added,
                                          "MAXDELETEDID", deleted.text()});
  if (last < deleted) out.put(std::array<std::string_view, 3>{"XSETID", key, last.text()});
  for (const auto& [name, group] : stream.groups()) {
    SlicedWrite writing = put_group_commands(out, key, name, *group);
    while (writing.resume()) co_await std::suspend_always();
  }
  if (stream.producers() == nullptr || !stream.producers()->has_state()) co_return;
  SlicedWrite writing = put_producer_commands(out, key, *stream.producers());
  while (writing.resume()) co_await std::suspend_always();
}

}  // namespace holdfast::node
