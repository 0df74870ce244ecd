// Runs three machines under random commands, edits, restarts, partitions and failovers. All nodes have the same files.
#include <gtest/gtest.h>

#include <array>
#include <memory>

#include "common/base/random.h"
#include "common/log/log.h"
#include "tests/unit/node/settings/fake_host.h"

namespace holdfast::node::settings {
namespace {

const std::array<Subject, 3> kModelSubjects{
    {{Kind::option, "maxmemory"}, {Kind::user, "declared"}, {Kind::user, "undeclared"}}};

class ModelGroup {
 public:
  explicit ModelGroup(uint64_t seed) : random_(seed) {
    files_[kModelSubjects[0]] = fresh_value();
    files_[kModelSubjects[1]] = fresh_value();
    for (size_t i = 0; i < nodes_.size(); ++i) start(i, {});
  }

  void act() {
    const Subject& subject = kModelSubjects[random_.below(kModelSubjects.size())];
    const size_t node = random_.below(nodes_.size());
    switch (random_.below(9)) {
      case 0:
      case 1:
        return command(subject, random_value(subject));
      case 2:
        return edit(subject, random_.chance(0.4) ? primary().host.running(subject) : random_value(subject));
      case 3:
        return random_.chance(0.3) ? reset(subject) : void();
      case 4:
      case 5:
        return restart(node);
      case 6:
        return promote(node);
      case 7:
        return sync(node);
      default:
        nodes_[node]->connected = node == primary_;
        nodes_[node]->was_isolated |= node != primary_;
    }
  }

  // Until the files are edited, a change holds on every node that has heard of it.
  void check_commands_hold() const {
    for (const auto& [subject, last] : commands_) {
      for (const auto& node : nodes_) {
        // If the files say the same, the entry may have come and gone while a node was isolated. Its restart is still due.
        const bool awaits_restart =
            node->was_isolated && !node->machine.table().contains(subject) && value_in(files_, subject) == last.value;
        if (node->connected && !last.edited_since && !awaits_restart) {
          ASSERT_EQ(node->host.running(subject), last.value) << subject.name;
        }
      }
    }
  }

  void check_last_action_wins_after_a_rolling_restart() {
    const size_t first = random_.below(nodes_.size());
    for (size_t i = 0; i < nodes_.size(); ++i) restart((first + i) % nodes_.size());
    for (const Subject& subject : kModelSubjects) {
      const Value found = primary().host.running(subject), in_files = value_in(files_, subject);
      for (const auto& node : nodes_) ASSERT_EQ(node->host.running(subject), found) << subject.name;
      const auto last = commands_.find(subject);
      if (last == commands_.end() || last->second.files_then != in_files) {
        ASSERT_EQ(found, in_files) << subject.name;
      } else if (!last->second.edited_since || found != in_files) {
        // An edit that was undone counts only if a primary has loaded it in between.
        ASSERT_EQ(found, last->second.value) << subject.name;
      }
    }
  }

 private:
  struct ModelNode {
    ModelNode(const Values& files, WallTime now) : host(files, now) { machine.set_enabled(true); }
    FakeHost host;
    SettingsMachine machine{host};
    bool connected = true, was_isolated = false;
  };
  struct LastCommand {
    Value value, files_then;
    bool edited_since = false;
  };

  WallTime now() { return from_unix_ms(++clock_); }
  Value fresh_value() { return value_named(std::to_string(++clock_)); }
  Value random_value(const Subject& subject) {
    return subject.kind == Kind::user && random_.chance(0.4) ? Value() : fresh_value();
  }
  ModelNode& primary() { return *nodes_[primary_]; }

  void send(const Changes& changes) {
    for (const auto& node : nodes_) {
      if (node->connected && node.get() != &primary()) node->machine.apply(parse_changes(encode(changes)).value());
    }
  }
  void look_after_table() {
    send(primary().machine.settle(now()));
    send(primary().machine.review_files(now()));
  }

  void command(const Subject& subject, const Value& value) {
    primary().host.values[subject] = value;
    send(primary().machine.record({&subject, 1}, "default", now()));
    commands_[subject] = {value, value_in(files_, subject)};
  }
  void reset(const Subject& subject) {
    send(primary().machine.reset({&subject, 1}));
    commands_.erase(subject);
  }
  void edit(const Subject& subject, const Value& value) {
    if (std::exchange(files_[subject], value) == value) return;
    if (const auto last = commands_.find(subject); last != commands_.end()) {
      // Copying the command's value into the files changes nothing, and the next edit starts from there.
      if (value == last->second.value) {
        last->second.files_then = value;
      } else {
        last->second.edited_since = true;
      }
    }
    look_after_table();
  }

  void start(size_t node, const std::string& saved) {
    nodes_[node] = std::make_unique<ModelNode>(files_, now());
    nodes_[node]->machine.replace(parse_table(saved).value());
  }
  // A primary either hands over first, or returns as the primary. A replica may lose its data.
  void restart(size_t node) {
    if (node == primary_ && random_.chance(0.7)) promote((node + 1 + random_.below(2)) % nodes_.size());
    const bool keeps_data = node == primary_ || random_.chance(0.8);
    start(node, keeps_data ? encode(nodes_[node]->machine.table()) : "");
    sync(node);
    look_after_table();
  }
  void sync(size_t node) {
    nodes_[node]->connected = true;
    if (node != primary_) nodes_[node]->machine.replace(parse_table(encode(primary().machine.table())).value());
  }
  void promote(size_t node) {
    sync(node);
    primary_ = node;
    look_after_table();
  }

  SeededRandom random_;
  int64_t clock_ = 0;
  Values files_;
  std::array<std::unique_ptr<ModelNode>, 3> nodes_;
  size_t primary_ = 0;
  std::map<Subject, LastCommand> commands_;
};

TEST(SettingsModel, TheLastActionWinsAndNoChangeIsUndoneWithoutAnEdit) {
  log::set_level(log::Level::nothing);
  for (uint64_t seed = 0; seed < 5000; ++seed) {
    SCOPED_TRACE(seed);
    ModelGroup group(seed);
    for (uint64_t step = 0; step < 3 + seed % 60; ++step) {
      group.act();
      ASSERT_NO_FATAL_FAILURE(group.check_commands_hold());
    }
    ASSERT_NO_FATAL_FAILURE(group.check_last_action_wins_after_a_rolling_restart());
  }
}

}  // namespace
}  // namespace holdfast::node::settings
