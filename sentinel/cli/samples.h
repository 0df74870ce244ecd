// The files of configs/recommended, which the build embeds.
#pragma once

#include <string_view>

namespace holdfast::sentinel::cli {

extern const std::string_view kNodeSample, kSentinelSample, kProxySample, kArchiveSample;

}  // namespace holdfast::sentinel::cli
