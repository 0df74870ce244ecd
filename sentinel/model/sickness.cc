#include "sentinel/model/sickness.h"

#include <fmt/format.h>

namespace holdfast::sentinel {

std::string_view name_of(Sickness::Cause cause) {
  switch (cause) {
    case Sickness::Cause::disk:
      return "disk";
    case Sickness::Cause::voters:
      return "voters";
    case Sickness::Cause::cpu:
      return "cpu";
  }
  return "unknown";
}

std::string describe(const Sickness& sickness) {
  return fmt::format("writes wait {} ms for the {}", sickness.wait.count(),
                     sickness.cause == Sickness::Cause::cpu ? "CPU" : name_of(sickness.cause));
}

}  // namespace holdfast::sentinel
