// Makes the config files of the recommended deployment from its samples. Pure.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/login.h"
#include "sentinel/cli/service.h"

namespace holdfast::sentinel::cli {

inline constexpr const char* kPasswordFile = "/etc/holdfast/password";
inline constexpr const char* kAppPasswordFile = "/etc/holdfast/app-password";
inline constexpr const char* kHttpPasswordFile = "/etc/holdfast/http-password";
inline constexpr const char* kCertificateFile = "/etc/holdfast/node.crt";
inline constexpr const char* kKeyFile = "/etc/holdfast/node.key";
inline constexpr const char* kAuthorityFile = "/etc/holdfast/ca.crt";
inline constexpr const char* kBackupSettingsFile = "/etc/holdfast/backup-6379.env";
inline constexpr const char* kAppUser = "app";
inline constexpr const char* kAppKeys = "~*";
inline constexpr const char* kAppCommands = "+@all -@admin -migrate +role +lastsave +client|list";

struct PasswordFiles {
  std::string admin = kPasswordFile, app = kAppPasswordFile, http = kHttpPasswordFile;
  bool are_shared() const { return admin == kPasswordFile; }
};
// The proxy or archiver of a host's second group has its own files, such as /etc/holdfast/proxy-6380.password.
PasswordFiles own_password_files(const Service& proxy);
// Returns those that the service's config file uses.
PasswordFiles password_files_of(const Service& service);

std::string default_group_name();

// Returns the sample with this group's name. `cache` enables the lines at the end of the node's.
ConfigText recommended_config(Role role, const std::string& group, bool cache);

void set_members(ConfigText& config, Role role, const std::vector<std::string>& hosts);
// A member then accepts only TLS. A proxy or an archiver uses it towards the members. The proxy's own clients stay on
// loopback without it.
void enable_tls(ConfigText& config, Role role);

void declare_app_user(ConfigText& node);
// Returns whether the file has the comment that comes with that declaration, and stays if only the directive is removed.
bool has_app_user_comment(const ConfigText& node);
// Replaces the password hashes of the applications' user, if the file declares it, and keeps its other rules.
void set_app_passwords(ConfigText& node, const access::Passwords& passwords);

// Returns the initial content of a password file, which every host computes alike. It does not reveal `password`, and is
// slow to compute, so that it is no shortcut for guessing a weak one. The result must not change between versions.
std::string derived_password(std::string_view password, std::string_view group, std::string_view purpose);

// The processes of `holdfast dev`: the proxy, then the sentinels, then the nodes. They use `port` and the ports after it.
inline constexpr uint16_t kDevPorts = 14;
std::vector<Service> dev_services(const std::string& directory, uint16_t port, bool cache);

}  // namespace holdfast::sentinel::cli
