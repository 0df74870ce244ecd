#include "node/sites/lists/splice_commands.h"

#include <algorithm>
#include <ranges>
#include <string>

#include "node/engine/list_marker.h"

namespace holdfast::node::sites {

namespace {

using End = ListObject::End;

// Returns how many of the splices at this end are cheaper to make by trimming the list and pushing the elements again.
size_t dense_splices(std::span<const Splice> splices, End end, size_t size) {
  constexpr int64_t kPushesPerMarker = 8;
  size_t best = 0, reached = end == End::head ? 0 : size;
  int64_t saved = 0, most_saved = 0;
  for (size_t count = 1; count <= splices.size(); ++count) {
    const Splice& splice = splices[end == End::head ? count - 1 : splices.size() - count];
    if (end == End::head && splice.end() == size) break;
    saved += kPushesPerMarker * std::abs(std::ssize(splice.inserted) - static_cast<int64_t>(splice.removed));
    saved -= static_cast<int64_t>(end == End::head ? splice.index - reached : reached - splice.end());
    reached = end == End::head ? splice.end() : splice.index;
    if (saved <= most_saved) continue;
    most_saved = saved;
    best = count;
  }
  return best;
}

struct SpliceWriter {
  std::string_view key;
  const ListObject& list;
  uint64_t nonce;
  const CommandSink& sink;

  void send(std::initializer_list<std::string_view> command) const { sink(std::span(command)); }
  void set(size_t index, std::string_view value) const { send({"LSET", key, std::to_string(index), value}); }

  void push(std::string_view name, std::span<const std::string> values) const {
    constexpr size_t kPerCommand = 1024;
    while (!values.empty()) {
      const auto some = values.first(std::min(kPerCommand, values.size()));
      std::vector<std::string_view> command{name, key};
      command.insert(command.end(), some.begin(), some.end());
      sink(command);
      values = values.subspan(some.size());
    }
  }

  // Returns what the splices make of the elements from `from` up to `to`.
  std::vector<std::string> spliced(size_t from, size_t to, std::span<const Splice> splices) const {
    std::vector<std::string> values;
    ListObject::Cursor cursor = list.at(static_cast<int64_t>(from));
    Listpack::Scratch scratch;
    const auto keep_until = [&](size_t index) {
      for (; from < index; ++from, cursor.next()) values.emplace_back((*cursor).view(scratch));
    };
    for (const Splice& splice : splices) {
      keep_until(splice.index);
      values.insert(values.end(), splice.inserted.begin(), splice.inserted.end());
      for (; from < splice.end(); ++from) cursor.next();
    }
    keep_until(to);
    return values;
  }

  void rewrite_head(std::span<const Splice> splices) const {
    const size_t end = splices.back().end();
    if (end > 0) send({"LTRIM", key, std::to_string(end), "-1"});
    std::vector<std::string> values = spliced(0, end, splices);
    std::ranges::reverse(values);
    push("LPUSH", values);
  }

  void rewrite_tail(std::span<const Splice> splices) const {
    const size_t start = splices.front().index;
    if (start > 0 && start < list.size()) send({"LTRIM", key, "0", std::to_string(start - 1)});
    push("RPUSH", spliced(start, list.size(), splices));
    if (start == 0 && list.size() > 0) send({"LTRIM", key, std::to_string(list.size()), "-1"});
  }

  void insert_before(size_t index, std::span<const std::string_view> values) const {
    const std::string marker = list_marker(nonce, index);
    Listpack::Scratch scratch;
    set(index, marker);
    send({"LINSERT", key, "AFTER", marker, (*list.at(static_cast<int64_t>(index))).view(scratch)});
    for (const std::string_view value : values.subspan(1) | std::views::reverse) {
      send({"LINSERT", key, "AFTER", marker, value});
    }
    set(index, values.front());
  }

  void edit_in_place(std::span<const Splice> splices, End nearer) const {
    const std::string removed = list_marker(nonce, list.size());
    int64_t removals = 0;
    for (const Splice& splice : splices | std::views::reverse) {
      const std::span values(splice.inserted);
      if (values.size() > splice.removed) insert_before(splice.end(), values.subspan(splice.removed));
      for (size_t i = 0; i < splice.removed; ++i) {
        set(splice.index + i, i < values.size() ? values[i] : removed);
        if (i >= values.size()) ++removals;
      }
    }
    if (removals > 0) send({"LREM", key, std::to_string(nearer == End::tail ? -removals : removals), removed});
  }
};

}  // namespace

void write_splice_commands(std::string_view key, const ListObject& list, std::span<const Splice> splices,
                           uint64_t nonce, const CommandSink& sink) {
  const auto head = splices.first(dense_splices(splices, End::head, list.size()));
  const auto tail = splices.last(dense_splices(splices.subspan(head.size()), End::tail, list.size()));
  const auto middle = splices.subspan(head.size(), splices.size() - head.size() - tail.size());
  // Working backwards keeps the remaining indexes valid. Each half has its own LREM, so that removals near both ends
  // do not scan the elements between them.
  const auto half = std::ranges::lower_bound(middle, list.size() / 2, {}, &Splice::index);
  const SpliceWriter writer{key, list, nonce, sink};
  if (!tail.empty()) writer.rewrite_tail(tail);
  if (half != middle.end()) writer.edit_in_place({half, middle.end()}, End::tail);
  if (half != middle.begin()) writer.edit_in_place({middle.begin(), half}, End::head);
  if (!head.empty()) writer.rewrite_head(head);
}

}  // namespace holdfast::node::sites
