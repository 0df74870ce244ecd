#include "node/cluster/slots/slot_records.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>

#include "common/base/text.h"

namespace holdfast::cluster {

namespace {

using RecordArgs = std::span<const std::string_view>;

bool is_identifier(std::string_view text) {
  constexpr size_t kLongest = 64;
  return !text.empty() && text.size() <= kLongest &&
         std::ranges::all_of(text, [](unsigned char c) { return std::isalnum(c) != 0; });
}

// Returns false if the arguments are not a range of slots.
bool add_range(SlotSet& slots, std::string_view first_text, std::string_view last_text) {
  const auto first = parse_uint64(first_text), last = parse_uint64(last_text);
  if (!first || !last || *first > *last || *last >= kSlots) return false;
  for (uint64_t slot = *first; slot <= *last; ++slot) slots.add(static_cast<unsigned>(slot));
  return true;
}

void append_ranges(std::vector<std::string>& args, const SlotSet& slots) {
  slots.for_each_range([&](unsigned first, unsigned last) {
    args.push_back(std::to_string(first));
    args.push_back(std::to_string(last));
  });
}

std::optional<SlotRecord> parse_trimslots(RecordArgs args) {
  if (args.size() < 4 || args.size() % 2 != 0 || !iequals(args[0], "RANGES")) return std::nullopt;
  if (parse_uint64(args[1]) != args.size() / 2 - 1) return std::nullopt;
  SlotTrim record;
  for (size_t i = 2; i < args.size(); i += 2) {
    if (!add_range(record.slots, args[i], args[i + 1])) return std::nullopt;
  }
  return record;
}

std::optional<SlotRecord> parse_flushslot(RecordArgs args) {
  const bool has_mode = args.size() == 2 && (iequals(args[1], "ASYNC") || iequals(args[1], "SYNC"));
  SlotTrim record;
  if ((args.size() != 1 && !has_mode) || !add_range(record.slots, args[0], args[0])) return std::nullopt;
  return record;
}

std::optional<SlotRecord> parse_task(std::string_view task) {
  const std::vector<std::string_view> fields = split(task, ':');
  if (fields.size() < 6) return std::nullopt;
  if (fields[3] != "import") return SlotRecord();
  if (!std::ranges::all_of(std::span(fields).first(3), is_identifier)) return std::nullopt;
  const std::string_view state = fields[4];
  if (state == "completed" || state == "failed" || state == "canceled") return ImportEnd{std::string(fields[0])};
  SlotImport job{.product = SlotImport::Product::redis,
                 .name = std::string(fields[0]),
                 .source = std::string(fields[1]),
                 .target = std::string(fields[2]),
                 .slots = {}};
  for (const std::string_view range : split(fields[5], ' ')) {
    const size_t dash = range.find('-');
    if (dash == std::string_view::npos || !add_range(job.slots, range.substr(0, dash), range.substr(dash + 1))) {
      return std::nullopt;
    }
  }
  return job.slots.empty() ? std::nullopt : std::optional<SlotRecord>(std::move(job));
}

// Returns the value of an option in a list of options and values; empty if it is absent.
std::string_view value_of(RecordArgs args, std::string_view option) {
  for (size_t i = 0; i + 1 < args.size(); i += 2) {
    if (iequals(args[i], option)) return args[i + 1];
  }
  return {};
}

std::optional<SlotRecord> parse_establish(RecordArgs args) {
  SlotImport job;
  job.product = SlotImport::Product::valkey;
  for (size_t i = 0; i < args.size();) {
    const std::string_view option = args[i++];
    if (iequals(option, "SLOTSRANGE")) {
      while (i + 1 < args.size() && add_range(job.slots, args[i], args[i + 1])) i += 2;
    } else if (iequals(option, "SOURCE") && i < args.size()) {
      job.source = args[i++];
    } else if (iequals(option, "NAME") && i < args.size()) {
      job.name = args[i++];
    } else {
      return std::nullopt;
    }
  }
  if (!is_identifier(job.name) || !is_identifier(job.source) || job.slots.empty()) return std::nullopt;
  return job;
}

std::optional<SlotRecord> parse_syncslots(std::string_view verb, RecordArgs args) {
  if (iequals(verb, "ESTABLISH")) return parse_establish(args);
  if (iequals(verb, "FINISH")) {
    const std::string_view name = value_of(args, "NAME");
    if (!is_identifier(name)) return std::nullopt;
    return ImportEnd{std::string(name)};
  }
  const std::string_view task = iequals(verb, "CONF") ? value_of(args, "ASM-TASK") : std::string_view();
  if (task.empty()) return SlotRecord();
  return parse_task(task);
}

std::vector<std::string> task_record(const SlotImport& job, std::string_view state) {
  std::string task = fmt::format("{}:{}:{}:import:{}:", job.name, job.source, job.target, state);
  job.slots.for_each_range([&](unsigned first, unsigned last) { task += fmt::format("{}-{} ", first, last); });
  task.pop_back();
  return {"CLUSTER", "SYNCSLOTS", "CONF", "ASM-TASK", task};
}

}  // namespace

std::optional<SlotRecord> parse_slot_record(std::span<const std::string_view> args) {
  if (args.size() < 3) return std::nullopt;
  if (iequals(args[0], "TRIMSLOTS")) return parse_trimslots(args.subspan(1));
  if (iequals(args[1], "FLUSHSLOT")) return parse_flushslot(args.subspan(2));
  if (iequals(args[1], "SYNCSLOTS")) return parse_syncslots(args[2], args.subspan(3));
  return std::nullopt;
}

std::vector<std::string> begin_record(const SlotImport& job) {
  if (job.product == SlotImport::Product::redis) return task_record(job, "connecting");
  std::vector<std::string> args{"CLUSTER",  "SYNCSLOTS", "ESTABLISH", "SOURCE",
                                job.source, "NAME",      job.name,    "SLOTSRANGE"};
  append_ranges(args, job.slots);
  return args;
}

std::vector<std::string> end_record(const SlotImport& job, bool succeeded) {
  if (job.product == SlotImport::Product::redis) return task_record(job, succeeded ? "completed" : "failed");
  return {"CLUSTER",
          "SYNCSLOTS",
          "FINISH",
          "STATE",
          succeeded ? "SUCCESS" : "FAILED",
          "NAME",
          job.name,
          "MESSAGE",
          succeeded ? "" : "The target's primary was replaced during the import"};
}

std::vector<std::string> trim_record(const SlotSet& slots) {
  std::vector<std::string> args{"TRIMSLOTS", "RANGES", ""};
  append_ranges(args, slots);
  args[2] = std::to_string((args.size() - 3) / 2);
  return args;
}

}  // namespace holdfast::cluster
