// Assigns the addresses that a sentinel knows to the members that the operator has configured. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "sentinel/model/group_report.h"

namespace holdfast::sentinel {

// One row of the view, before its diagnosis. It points into the report.
struct Seat {
  enum class Gap : uint8_t { none, looking_up, unresolved, unlisted };
  struct Process {
    Endpoint address;
    const Contact* contact = nullptr;  // This is null until the sentinel has tried the address.
    std::string same_as{};             // The process at this address is that of this other member.
  };

  std::string name;
  std::string host;  // This is for links to the member.
  Gap gap = Gap::none;
  std::optional<Process> node{}, sentinel{};
  bool has_this_sentinel = false;
  bool is_spare = false;
};

// A joined group has a seat for each entry of group-members, and a classic group for each process.
std::vector<Seat> seats_of(const GroupReport& report);

}  // namespace holdfast::sentinel
