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

struct FakeHost final : SettingsHost {
  FakeHost(const Values& files, WallTime now) : files(files), as_loaded(files), values(files), read_at(now) {}

  bool is_group_wide(const Subject& subject) const override {
    return subject.name != "default" && subject.name != "port";
  }
  Value running(const Subject& subject) const override { return value_in(values, subject); }
  Result<> apply(const Subject& subject, const Value& value) override {
    if (value == value_named("too much")) return fail("the limit is lower");
    values[subject] = value;
    return {};
  }
  Value loaded(const Subject& subject) const override { return value_in(as_loaded, subject); }
  WallTime loaded_at(Kind) const override { return read_at; }
  Value on_disk(const Subject& subject) override { return value_in(files, subject); }

  const Values& files;
  Values as_loaded, values;
  WallTime read_at;
};

}  // namespace holdfast::node::settings
