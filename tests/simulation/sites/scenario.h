// A world that a test drives step by step.
#pragma once

#include <source_location>

#include "tests/simulation/kit/seeds.h"
#include "tests/simulation/sites/world.h"

namespace holdfast::simulation::sites {

inline constexpr int a = 0, b = 1, c = 2;
inline constexpr Key kKey{0, "key"}, kCart{0, "cart"}, kBuffer{0, "buffer"};
inline constexpr Cell kField{CellType::hash, "user"};

class Scenario : public World {
 public:
  using World::World;

  void expect(bool holds, std::source_location where = std::source_location::current()) {
    if (!holds) fail("the expectation in line {} does not hold", where.line());
  }
  void run_until(const std::function<bool()>& done, std::source_location where = std::source_location::current()) {
    for (int turns = 0; turns < 1000 && !done(); ++turns) turn();
    expect(done(), where);
  }
  void set(int site, const std::string& value, Key key = kKey) { set_string(at(site), key, value); }
  // Returns the value of the key's first cell.
  std::string get(int site, Key key = kKey) {
    const StoredValue* value = at(site).data.store.find(key);
    return value == nullptr || value->is_expired(machine(site).now()) ? "missing" : value->cells.begin()->second;
  }
  SiteMachine& machine(int site) { return *at(site).machine; }
  SiteState& state(int site) { return at(site).data.state; }
  bool both_are(PeerState wanted) { return at(a).peer(b).state == wanted && at(b).peer(a).state == wanted; }
  bool says(int site, int peer, std::string_view text) { return at(site).peer(peer).reason.contains(text); }
  void advance_to(Round round) {
    run_until([&] {
      if (state(a).round + 3 <= round) (void)machine(a).begin_wait();
      return state(a).round >= round;
    });
  }
  Connection& connection_for_data(int sender, int receiver) {
    return std::ranges::find_if(connections,
                                [&](const auto& each) {
                                  return each.second.callee == &at(sender) && each.second.caller == &at(receiver);
                                })
        ->second;
  }
};

inline void set_field(Scenario& s, int site, std::string_view field, const std::string& value = "1", Key key = kCart) {
  Command command(s.at(site), key);
  command.open(CellType::hash);
  command.put({CellType::hash, field}, value);
}

inline void push_event(Scenario& s, int site, const std::string& event) {
  Command command(s.at(site), kBuffer);
  command.open(CellType::list);
  command.push(ListEnd::tail, event);
}

inline size_t size_at(Scenario& s, int site, Key key) {
  const StoredValue* value = s.at(site).data.store.find(key);
  return value == nullptr ? 0 : value->cells.size();
}

inline void isolate(Scenario& s, int site) {
  for (int peer = 0; peer < s.settings.sites; ++peer) s.partition(site, peer);
}

inline void play(const Settings& settings, const std::function<void(Scenario&)>& script) {
  run_seeds({1, 3}, [&](uint64_t seed, bool traced) {
    Scenario scenario(seed, traced, settings);
    script(scenario);
    return scenario.end();
  });
}

// Begins with linked sites, and ends by checking that they settle again.
inline void play_linked(const Settings& settings, const std::function<void(Scenario&)>& script) {
  play(settings, [&](Scenario& s) {
    s.settle();
    s.outcome.syncs = 0;
    if (!s.failed()) script(s);
    s.settle();
  });
}

}  // namespace holdfast::simulation::sites
