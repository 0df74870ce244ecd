// What is said during a history, as text for people: one line for each event of a sentinel and each request that
// decides something. PING, INFO and hellos that tell nothing new are left out; sentinels are called s0, s1, ...
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/base/endpoint.h"
#include "common/base/run_id.h"
#include "common/time/clock.h"
#include "sentinel/model/actions.h"
#include "sentinel/model/reply.h"

namespace holdfast::simulation {

class Transcript {
 public:
  void name(const RunId& id, std::string name) { names_[id.str()] = std::move(name); }
  void begin(Instant now) { start_ = now; }

  void happened(Instant now, std::string_view text);
  void said(Instant now, const std::string& from, const std::string& to, const sentinel::Request& request);
  void answered(Instant now, const std::string& from, const std::string& to,
                const std::vector<sentinel::Reply>& replies);

  const std::string& text() const { return text_; }

 private:
  void add(Instant now, std::string line);

  std::map<std::string, std::string> names_;            // by id
  std::set<std::pair<std::string, std::string>> told_;  // who has told whom of the new configuration
  Instant start_;
  std::string text_;
};

}  // namespace holdfast::simulation
