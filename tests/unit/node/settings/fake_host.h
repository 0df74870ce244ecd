// A node's running configuration and config files, for the tests of SettingsMachine.
#pragma once

#include <map>
#include <string>

#include "node/settings/settings_machine.h"

namespace holdfast::node::settings {

using Values = std::map<Subject, Value>;

inline Value value_named(std::string word) { return std::vector<std::string>{std::move(word)}; }
inline Value value_in(const Values& values, const Subject& subject) {
  const auto found = values.find(subject);
  return found == values.end() ? Value() : found->second;
}

struct Disk {
  Values files;
  WallTime written_at{};
};

struct FakeHost final : SettingsHost {
  explicit FakeHost(const Disk& disk) : disk(disk), as_loaded(disk), values(disk.files) {}

  bool is_group_wide(const Subject& subject) const override {
    return subject.name != "default" && subject.name != "port";
  }
  Value running(const Subject& subject) const override { return value_in(values, subject); }
  Result<> apply(const Subject& subject, const Value& value) override {
    if (value == value_named("too much")) return fail("the limit is lower");
    values[subject] = value;
    return {};
  }
  Value loaded(const Subject& subject) const override { return value_in(as_loaded.files, subject); }
  WallTime changed_at(Kind) const override { return as_loaded.written_at; }
  Value on_disk(const Subject& subject) override { return value_in(disk.files, subject); }
  WallTime changed_on_disk_at(Kind) const override { return disk.written_at; }

  const Disk& disk;
  Disk as_loaded;
  Values values;
};

}  // namespace holdfast::node::settings
