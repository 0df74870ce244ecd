// A sentinel's question to another one: is this primary down, and, in an election, may I have your vote?
#pragma once

#include <optional>
#include <string>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/quorum/group_record.h"
#include "sentinel/model/types.h"

namespace holdfast::sentinel {

// SENTINEL IS-MASTER-DOWN-BY-ADDR <address> <epoch> <candidate or *> [RECORD [<record>]]
struct Ballot {
  Endpoint address;
  Epoch epoch;
  std::optional<RunId> candidate;  // nothing: only the state is asked ("*")
  std::string asker{};             // the name of the client that asks
  // Of a group in strict mode: whether the answer is to hold the record that this sentinel keeps, and one to be saved first.
  bool asks_record = false;
  std::optional<GroupRecord> record{};
};

// The answer: [down, leader or "*", leader_epoch], and the record and the keeper ID if the record was asked for. When persist_first of its
// actions failed, answer without_vote().
struct BallotAnswer {
  bool down = false;
  std::optional<RunId> leader;
  Epoch leader_epoch;
  std::optional<std::string> record{};  // "": this sentinel keeps none
  std::string keeper{};                 // "": it does not monitor this primary
  BallotAnswer without_vote() const {
    return {down, std::nullopt, Epoch{}, record ? std::optional<std::string>("") : std::nullopt};
  }
};

}  // namespace holdfast::sentinel
