#include "common/config/password_warnings.h"

#include <sys/stat.h>

#include <optional>
#include <string>
#include <utility>

#include "common/access/users.h"
#include "common/config/password_file.h"
#include "common/config/text_file.h"

namespace holdfast::config {

namespace {

// A pipe can be read only once, so it is left for the server.
bool is_pipe(const std::string& path) {
  struct stat status{};
  return ::stat(path.c_str(), &status) == 0 && S_ISFIFO(status.st_mode);
}

// As in Redis, an ACL file or a `user default` line replaces the user that requirepass has set up.
std::optional<std::string> overridden_password_warning(const ServerOptions& options, FileSystem& fs) {
  const bool from_file = !options.requirepass_file.empty();
  if ((options.requirepass.empty() && !from_file) || is_pipe(options.aclfile)) return std::nullopt;
  access::Users users;
  users.set_default_password(options.requirepass);
  if (options.aclfile.empty()) {
    if (!users.load_lines(options.users.lines())) return std::nullopt;
  } else {
    const auto text = read_text_file(fs, options.aclfile);
    if (!text || !users.load_text(with_plain_spaces(*text), options.aclfile)) return std::nullopt;
  }
  const std::string source = options.aclfile.empty() ? "the 'user default' line" : "the aclfile " + options.aclfile;
  const access::User& user = *users.default_user();
  if (!user.on()) {
    return fmt::format("requirepass{} has no effect on logins, because {} turns the default user off.",
                       from_file ? "-file" : "", source);
  }
  if (from_file || (!user.nopass() && user.accepts(options.requirepass))) return std::nullopt;
  return fmt::format(
      "requirepass has no effect on logins, because {} overrides it. {}. Set the default user's password there{}.",
      source, user.nopass() ? "Clients can connect WITHOUT A PASSWORD" : "Clients that send it are rejected",
      user.nopass() ? ", or use requirepass-file instead" : "");
}

}  // namespace

void add_password_warnings(LoadReport& report, const ServerOptions& options, const Registry& registry, FileSystem& fs) {
  const auto add = [&](std::optional<std::string> warning) {
    if (warning) report.warnings.push_back({.reason = *std::move(warning)});
  };
  add(overridden_password_warning(options, fs));
  for (const char* name :
       {"requirepass-file", "masterauth-file", "sentinel-pass-file", "site-password-file", "http-password-file"}) {
    const Option* option = registry.find(name);
    if (option == nullptr || option->is_default() || is_pipe(option->get())) continue;
    const std::string path = option->get();
    if (const auto passwords = read_passwords(fs, path)) add(comment_warning(name, path, *passwords));
  }
}

}  // namespace holdfast::config
