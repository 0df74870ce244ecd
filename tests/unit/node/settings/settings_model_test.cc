// Runs three machines under random commands, restarts, partitions and failovers. The files come from a template, which is
// edited at any time, and reaches one host after the other.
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
    template_[kModelSubjects[0]] = fresh_value(Kind::option);
    template_[kModelSubjects[1]] = fresh_value(Kind::user);
    for (size_t i = 0; i < nodes_.size(); ++i) {
      disks_[i] = {template_, now()};
      start(i, {});
    }
  }

  void act() {
    const Subject& subject = kModelSubjects[random_.below(kModelSubjects.size())];
    const size_t node = random_.below(nodes_.size());
    switch (random_.below(12)) {
      case 0:
      case 1:
        return command(subject, random_value(subject));
      case 2:
        return edit_template(subject, random_.chance(0.6) ? primary().host.running(subject) : random_value(subject));
      case 3:
      case 4:
      case 5:
        return write_files(node);
      case 6:
        return random_.chance(0.3) ? reset(subject) : void();
      case 7:
      case 8:
        return restart(node);
      case 9:
        return promote(node);
      case 10:
        return sync(node);
      default:
        nodes_[node]->connected = node == primary_;
    }
  }

  // Until other values are written to the files, a change holds on every node that has heard of it.
  void check_commands_hold() const {
    for (const auto& [subject, last] : commands_) {
      for (const auto& node : nodes_) {
        if (node->connected && !last.contradicted) {
          ASSERT_EQ(node->host.running(subject), last.value) << subject.name;
        }
      }
    }
  }

  void check_last_action_wins_after_a_rolling_update() {
    const size_t first = random_.below(nodes_.size());
    for (size_t i = 0; i < nodes_.size(); ++i) {
      write_files((first + i) % nodes_.size());
      restart((first + i) % nodes_.size());
    }
    for (const Subject& subject : kModelSubjects) {
      const Value found = primary().host.running(subject), in_files = value_in(template_, subject);
      for (const auto& node : nodes_) ASSERT_EQ(node->host.running(subject), found) << subject.name;
      const auto last = commands_.find(subject);
      if (last == commands_.end() || (last->second.edited && in_files != last->second.files_then)) {
        // Only a value that equals an earlier one can go unnoticed, if no primary has seen the one in between.
        if (last == commands_.end() || in_files) {
          ASSERT_EQ(found, in_files) << subject.name;
        }
      }
      if (last != commands_.end() && (!last->second.contradicted || found != in_files)) {
        ASSERT_EQ(found, last->second.value) << subject.name;
      }
    }
  }

 private:
  struct ModelNode {
    explicit ModelNode(const Disk& disk) : host(disk) { machine.set_enabled(true); }
    FakeHost host;
    SettingsMachine machine{host};
    bool connected = true;
  };
  struct LastCommand {
    Value value, files_then;
    bool edited = false;        // in the template
    bool was_in_files = false;  // on some host
    bool contradicted = false;  // by the files that were written to a host afterwards
  };

  WallTime now() { return from_unix_ms(++clock_); }
  Value fresh_value(Kind kind) {
    const std::string number = std::to_string(++clock_);
    return kind == Kind::option ? value_named(number) : Value({"#" + number, "~" + number});
  }
  Value random_value(const Subject& subject) {
    return subject.kind == Kind::user && random_.chance(0.4) ? Value() : fresh_value(subject.kind);
  }
  ModelNode& primary() { return *nodes_[primary_]; }

  void send(const Changes& changes) {
    for (const auto& node : nodes_) {
      if (node->connected && node.get() != &primary()) node->machine.apply(parse_changes(encode(changes)).value());
    }
  }
  void look_after_table() {
    send(primary().machine.settle(now()));
    send(primary().machine.review_files());
  }

  void command(const Subject& subject, const Value& value) {
    primary().host.values[subject] = value;
    const Changes changes = primary().machine.record({&subject, 1}, "default", now());
    send(changes);
    commands_[subject] = {value, value_in(disks_[primary_].files, subject)};
    // A user that this primary has never seen in any files leaves no mark, so other hosts follow theirs.
    if (!changes.front().entry) commands_.erase(subject);
  }
  void reset(const Subject& subject) {
    send(primary().machine.reset({&subject, 1}));
    commands_.erase(subject);
  }
  void edit_template(const Subject& subject, const Value& value) {
    if (std::exchange(template_[subject], value) == value) return;
    if (const auto last = commands_.find(subject); last != commands_.end()) last->second.edited = true;
  }
  void write_files(size_t node) {
    for (auto& [subject, last] : commands_) {
      last.was_in_files |= is_in_files(subject, last);
      const Value written = value_in(template_, subject);
      last.contradicted |= written != last.value && (last.edited || written != last.files_then || last.was_in_files);
    }
    disks_[node] = {template_, now()};
    look_after_table();
  }
  bool is_in_files(const Subject& subject, const LastCommand& last) const {
    return std::ranges::any_of(disks_, [&](const Disk& disk) { return value_in(disk.files, subject) == last.value; });
  }

  void start(size_t node, const std::string& saved) {
    nodes_[node] = std::make_unique<ModelNode>(disks_[node]);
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
  Values template_;
  std::array<Disk, 3> disks_;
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
    ASSERT_NO_FATAL_FAILURE(group.check_last_action_wins_after_a_rolling_update());
  }
}

}  // namespace
}  // namespace holdfast::node::settings
