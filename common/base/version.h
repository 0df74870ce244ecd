// The version of this build, and what is told of it. Any thread.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast {

// The Redis version that we are compatible with.
inline constexpr std::string_view kRedisVersion = "7.4.0";

// The Redis version that clients are told, by which they enable features: kRedisVersion, or what report_version() was
// given last. Only one thread may call that.
std::string_view reported_version();
int reported_version_number();                 // 0x070400 for 7.4.0
int version_number(std::string_view version);  // the same of any version
void report_version(const std::string& version);

std::string_view holdfast_version();
std::string_view build_commit();  // eight hexadecimal digits

// Returns whether this build was made for the demo, the tests or debugging, and is therefore too slow to deploy.
bool is_development_build();
// Returns what --version appends to its line, which is nothing in an optimized build.
std::string_view build_label();

}  // namespace holdfast
