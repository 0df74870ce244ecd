#include "sentinel/cli/recommended.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>

#include <algorithm>
#include <array>

#include "common/access/password.h"
#include "common/base/assert.h"
#include "common/config/directives.h"
#include "common/fs/file_system.h"
#include "sentinel/cli/samples.h"

namespace holdfast::sentinel::cli {

namespace {

// An ACL cannot exclude one channel, so the patterns cover every name that does not begin with "__sen". PSUBSCRIBE needs a
// selector, because its pattern must equal an allowed one.
constexpr std::string_view kAppUserLines = R"(
# The user for applications. It cannot administer the group, or publish on the sentinels' channel __sentinel__:hello.
# "holdfast init" takes its password hashes from /etc/holdfast/app-password.
user app on {} resetchannels &[^_]* &_[^_]* &__[^s]* &__s[^e]* &__se[^n]* {} (allchannels +psubscribe)
)";

// Removes the comment signs from the directives that follow the sample's last sentences.
std::string with_cache_lines(std::string_view sample) {
  const size_t block = sample.rfind("\n# For a cache");
  HOLDFAST_ASSERT(block != std::string_view::npos);
  std::vector<std::string_view> lines = config::split_lines(sample.substr(block));
  for (auto line = lines.rbegin(); line != lines.rend() && line->starts_with("# ") && !line->ends_with('.'); ++line) {
    line->remove_prefix(2);
  }
  return fmt::format("{}{}\n", sample.substr(0, block), fmt::join(lines, "\n"));
}

Service dev_service(Role role, const std::string& directory, int port, int http_port, bool cache) {
  ConfigText config = recommended_config(role, default_group_name(), cache);
  for (const char* name : {"requirepass-file", "masterauth-file", "sentinel-pass-file", "http-password-file"}) {
    config.remove(name);
  }
  config.set("bind", {"127.0.0.1"});
  config.set("http-bind", {"127.0.0.1"});
  config.set("port", {std::to_string(port)});
  config.set("http-port", {std::to_string(http_port)});
  if (role == Role::node) config.set("maxmemory", {"25%"});  // Three nodes share this machine.
  return {role, "", join_path(directory, fmt::format("{}.conf", name_of(role))), directory, config};
}

}  // namespace

PasswordFiles own_password_files(const Service& proxy) {
  const std::string stem = proxy.config_file.substr(0, proxy.config_file.rfind('.'));
  return {stem + ".password", stem + ".app-password", stem + ".http-password"};
}

PasswordFiles password_files_of(const Service& service) {
  const PasswordFiles own = own_password_files(service);
  return service.config.value("sentinel-pass-file") == own.admin ? own : PasswordFiles();
}

std::string default_group_name() { return ConfigText(kNodeSample).value("group-name"); }

ConfigText recommended_config(Role role, const std::string& group, bool cache) {
  if (is_client(role)) {
    ConfigText config(role == Role::proxy ? kProxySample : kArchiveSample);
    config.set(fmt::format("{}-group", name_of(role)), {group});
    return config;
  }
  ConfigText config(role == Role::sentinel ? std::string(kSentinelSample)
                    : cache                ? with_cache_lines(kNodeSample)
                                           : std::string(kNodeSample));
  config.set("group-name", {group});
  for (config::Words words : config.all({"sentinel"})) {
    if (words.size() < 2 || words[1] != default_group_name()) continue;
    words[1] = group;
    config.replace({"sentinel", words[0]}, {{words.begin() + 1, words.end()}});
  }
  return config;
}

void set_members(ConfigText& config, Role role, const std::vector<std::string>& hosts) {
  if (std::ranges::is_permutation(listed_members(config), hosts)) return;
  if (!is_client(role)) {
    config.set("group-members", hosts);
    config.set("group-size", {std::to_string(hosts.size())});
    return;
  }
  const config::Words last = config.arguments(sentinel_option(role));
  std::vector<config::Words> sentinels;
  for (const std::string& host : hosts) {
    sentinels.push_back({host, last.size() == 2 ? last[1] : std::to_string(kSentinelPort)});
  }
  config.replace({sentinel_option(role)}, sentinels);
}

void enable_tls(ConfigText& config, Role role) {
  if (!config.has("tls-cert-file")) config.append("\n# TLS. See operating/tls.md.\n");
  if (!is_client(role) && config.port("tls-port") == 0) {
    config.set("tls-port", {std::to_string(config.port("port", role == Role::node ? kNodePort : kSentinelPort))});
    config.set("port", {"0"});
  }
  config.set("tls-cert-file", {kCertificateFile});
  config.set("tls-key-file", {kKeyFile});
  config.set("tls-ca-cert-file", {kAuthorityFile});
  config.set("tls-replication", {"yes"});
}

void declare_app_user(ConfigText& node) { node.append(fmt::format(kAppUserLines, kAppKeys, kAppCommands)); }

bool has_app_user_comment(const ConfigText& node) {
  return node.text().contains(kAppUserLines.substr(0, kAppUserLines.find('.')));
}

void set_app_passwords(ConfigText& node, const access::Passwords& passwords) {
  const std::vector<config::Words> lines = node.all({"user", kAppUser});
  if (lines.size() != 1) return;
  config::Words rules = lines.front(), present, wanted;
  const auto is_hash_rule = [](const std::string& rule) { return rule.starts_with('#'); };
  std::ranges::copy_if(rules, std::back_inserter(present), is_hash_rule);
  for (const std::string& password : passwords) wanted.push_back("#" + access::hash_of(password));
  if (std::ranges::is_permutation(present, wanted)) return;
  std::erase_if(rules, is_hash_rule);
  rules.insert(rules.end(), wanted.begin(), wanted.end());
  node.replace({"user", kAppUser}, {rules});
}

std::string derived_password(std::string_view password, std::string_view group, std::string_view purpose) {
  constexpr int kIterations = 600'000;
  const std::string salt = fmt::format("holdfast {} {}", purpose, group);
  std::array<unsigned char, 16> key{};
  const int done = PKCS5_PBKDF2_HMAC(password.data(), static_cast<int>(password.size()),
                                     reinterpret_cast<const unsigned char*>(salt.data()), static_cast<int>(salt.size()),
                                     kIterations, EVP_sha256(), key.size(), key.data());
  HOLDFAST_ASSERT(done == 1);
  return fmt::format("{:02x}", fmt::join(key, ""));
}

std::vector<Service> dev_services(const std::string& directory, uint16_t port, bool cache) {
  constexpr int kMembers = 3, kHttpOffset = kDevPorts / 2;
  std::vector<std::string> members;
  std::vector<config::Words> sentinels;
  for (int i = 1; i <= kMembers; ++i) {
    members.push_back(fmt::format("127.0.0.1:{}:{}", port + i, port + kMembers + i));
    sentinels.push_back({"127.0.0.1", std::to_string(port + kMembers + i)});
  }
  std::vector<Service> services = {dev_service(Role::proxy, directory, port, port + kHttpOffset, cache)};
  services.front().config.replace({"proxy-sentinel"}, sentinels);
  for (const Role role : {Role::sentinel, Role::node}) {
    for (int i = 1; i <= kMembers; ++i) {
      const int own = port + i + (role == Role::sentinel ? kMembers : 0);
      services.push_back(
          dev_service(role, fmt::format("{}/{}{}", directory, name_of(role), i), own, own + kHttpOffset, cache));
      set_members(services.back().config, role, members);
    }
  }
  return services;
}

}  // namespace holdfast::sentinel::cli
