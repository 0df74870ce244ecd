#include "common/base/version.h"

#include <atomic>
#include <set>

#include "common/base/text.h"

namespace holdfast {

std::string_view holdfast_version() { return HOLDFAST_VERSION; }
std::string_view build_commit() { return HOLDFAST_COMMIT; }
bool is_development_build() { return HOLDFAST_DEVELOPMENT != 0; }
std::string_view build_label() {
  return is_development_build() ? " (development build, not for production or benchmarks)" : "";
}

namespace {

std::atomic<const std::string*> reported{nullptr};

}  // namespace

std::string_view reported_version() {
  const std::string* version = reported;
  return version == nullptr ? kRedisVersion : std::string_view(*version);
}
int reported_version_number() { return version_number(reported_version()); }
int version_number(std::string_view version) {
  int number = 0;
  for (const std::string_view part : split(version, '.')) {
    number = number * 256 + static_cast<int>(parse_uint64(part).value_or(0));
  }
  return number;
}
void report_version(const std::string& version) {
  static std::set<std::string> all;  // threads may still read a former one
  reported = version.empty() ? nullptr : &*all.insert(version).first;
}

}  // namespace holdfast
