#include "sentinel/core/setting_changes.h"

#include <fmt/format.h>

#include <algorithm>

#include "common/base/text.h"

namespace holdfast::sentinel {

namespace {

constexpr std::string_view kScriptsDenied =
    "ERR Reconfiguration of scripts path is denied for security reasons. Check the deny-scripts-reconfig configuration "
    "directive in your Sentinel configuration";
constexpr int64_t kMaxMillis = int64_t{1} << 40;  // 34 years: far from any overflow of a duration

std::optional<Millis> parse_period(const std::string& text) {
  const auto value = parse_int64(text);
  if (!value || *value <= 0 || *value > kMaxMillis) return std::nullopt;
  return Millis(*value);
}

std::optional<uint32_t> parse_count(const std::string& text) {
  const auto value = parse_int64(text);
  if (!value || *value <= 0 || *value > INT32_MAX) return std::nullopt;
  return static_cast<uint32_t>(*value);
}

// Sets a timeout whose default depends on other settings. Returns false if the value is invalid.
bool set_timeout(std::optional<Millis>& timeout, const std::string& value) {
  const bool usual = iequals(value, "default");
  const auto period = parse_int64(value);
  if (!usual && (!period || *period < 0 || *period > kMaxMillis)) return false;
  timeout = usual ? std::nullopt : std::optional(Millis(*period));
  return true;
}

// Applies one option. Returns false if the value is invalid.
bool apply_option(Settings& settings, const std::string& option, const std::string& value) {
  if (option == "down-after-milliseconds") {
    const auto period = parse_period(value);
    if (period) settings.down_after = *period;
    return period.has_value();
  }
  if (option == "failover-timeout") {
    const auto period = parse_period(value);
    if (period) settings.failover_timeout = *period;
    return period.has_value();
  }
  if (option == "master-reboot-down-after-period" || option == "primary-reboot-down-after-period") {
    const auto period = parse_int64(value);
    if (!period || *period < 0 || *period > kMaxMillis) return false;
    settings.reboot_down_after = Millis(*period);
    return true;
  }
  if (option == "newest-data-timeout") return set_timeout(settings.newest_data_timeout, value);
  if (option == "busy-timeout") return set_timeout(settings.busy_timeout, value);
  if (option == "sick-timeout") return set_timeout(settings.sick_timeout, value);
  if (option == "parallel-syncs" || option == "quorum") {
    const auto count = parse_count(value);
    if (count) (option == "quorum" ? settings.quorum : settings.parallel_syncs) = *count;
    if (count && option == "quorum") settings.quorum_is_majority = false;
    return count.has_value();
  }
  if (option == "fast-down" || option == "auto-accept-loss") {
    const bool yes = iequals(value, "yes");
    if (!yes && !iequals(value, "no")) return false;
    (option == "fast-down" ? settings.fast_down : settings.auto_accept_loss) = yes;
    return true;
  }
  if (option == "auth-pass") settings.auth_pass = value;
  if (option == "auth-user") settings.auth_user = value;
  if (option == "notification-script") settings.notification_script = value;
  if (option == "client-reconfig-script") settings.client_reconfig_script = value;
  return true;
}

constexpr std::string_view kOptions[] = {"down-after-milliseconds",
                                         "failover-timeout",
                                         "parallel-syncs",
                                         "quorum",
                                         "auth-pass",
                                         "auth-user",
                                         "notification-script",
                                         "client-reconfig-script",
                                         "master-reboot-down-after-period",
                                         "primary-reboot-down-after-period",  // Valkey's name of it
                                         "newest-data-timeout",
                                         "busy-timeout",
                                         "sick-timeout",
                                         "auto-accept-loss",
                                         "fast-down"};

void apply_rename(Settings& settings, const std::string& from, const std::string& to) {
  auto renames = settings.renames ? std::make_shared<Renames>(*settings.renames) : std::make_shared<Renames>();
  if (iequals(from, to)) {
    renames->erase(to_upper(from));
  } else {
    (*renames)[to_upper(from)] = to;
  }
  settings.renames = renames->empty() ? nullptr : std::move(renames);
}

}  // namespace

Result<SettingChanges> change_settings(Settings settings, std::span<const std::string> args, bool deny_scripts) {
  std::vector<std::string> texts;
  for (size_t i = 0; i < args.size();) {
    const std::string option = to_lower(args[i]);
    const size_t left = args.size() - i - 1;
    if (option == "rename-command" && left >= 2) {
      if (args[i + 1].empty() || args[i + 2].empty()) {
        return fail("ERR Invalid argument '' for SENTINEL SET '{}'", args[i]);
      }
      apply_rename(settings, args[i + 1], args[i + 2]);
      texts.push_back(fmt::format(" {} {} {}", args[i], args[i + 1], args[i + 2]));
      i += 3;
      continue;
    }
    if (left < 1 || std::find(std::begin(kOptions), std::end(kOptions), option) == std::end(kOptions)) {
      return fail("ERR Unknown option or number of arguments for SENTINEL SET '{}'", args[i]);
    }
    const std::string& value = args[i + 1];
    const bool script = option == "notification-script" || option == "client-reconfig-script";
    if (script && deny_scripts) return fail("{}", kScriptsDenied);
    if (!apply_option(settings, option, value)) {
      return fail("ERR Invalid argument '{}' for SENTINEL SET '{}'", value, args[i]);
    }
    texts.push_back(fmt::format(" {} {}", args[i], option == "auth-pass" ? "******" : value));
    i += 2;
  }
  return SettingChanges{std::move(settings), std::move(texts)};
}

}  // namespace holdfast::sentinel
