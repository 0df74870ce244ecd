#include "node/io/process/role_file.h"

#include <fmt/format.h>

#include <cerrno>
#include <string_view>
#include <utility>
#include <vector>

#include "common/config/directives.h"
#include "common/config/state_directory.h"
#include "common/config/text_file.h"
#include "common/config/tokenizer.h"
#include "common/log/log.h"
#include "node/options/node_codecs.h"

namespace holdfast::node {

namespace {

struct SavedRole {
  std::optional<Endpoint> primary, configured;
};

std::string text_of_role(const SavedRole& role) {
  const auto arguments = [](const std::optional<Endpoint>& primary) {
    return config::write_line(replicaof_codec().overruling_lines(primary).front().words);
  };
  return fmt::format(
      "# holdfast-node starts with this role for as long as its configured replicaof stays the same.\n"
      "replicaof {}\nconfigured {}\ncomplete\n",
      arguments(role.primary), arguments(role.configured));
}

Result<SavedRole> parse_role(std::string_view text) {
  std::vector<config::Words> lines;
  for (const std::string_view line : config::split_lines(text)) {
    if (auto words = config::split_line(line); words && !words->empty()) lines.push_back(std::move(*words));
  }
  const auto read = [&](std::string_view key, std::optional<Endpoint>& value) {
    for (const config::Words& words : lines) {
      if (words[0] == key) return replicaof_codec().parse(value, {words.begin() + 1, words.end()}, 0).has_value();
    }
    return false;
  };
  SavedRole role;
  if (read("replicaof", role.primary) && read("configured", role.configured) && lines.back()[0] == "complete")
    return role;
  return fail("it is damaged");
}

}  // namespace

RoleFile::RoleFile(FileSystem& fs, const NodeOptions& options)
    : fs_(fs), configured_(options.replicaof), text_(text_of_role({configured_, configured_})) {
  if (options.state_dir.empty() || options.cluster.enabled || !options.replication.group_name.empty()) return;
  const std::string name = fmt::format("node-{}.role", options.announced_port());
  file_.emplace(fs, join_path(config::state_directory(options), name), "role-file");
}

RoleFile::Recalled RoleFile::recall() {
  if (!file_) return {configured_, ""};
  const auto text = config::read_text_file(fs_, file_->path());
  if (!text && text.error().code == ENOENT) return {configured_, ""};
  Result<SavedRole> role = text ? parse_role(*text) : std::unexpected(text.error());
  if (role && role->configured != configured_) role = fail("the configured replicaof has changed");
  text_ = role ? text_of_role(*role) : "";
  if (role) return {role->primary, ""};
  return {configured_, fmt::format("The role in {} is ignored ({}). This node starts with its configured role.",
                                   file_->path(), role.error().text)};
}

void RoleFile::remember(const std::optional<Endpoint>& primary) {
  if (!file_) return;
  std::string text = text_of_role({primary, configured_});
  if (text == text_) return;
  text_ = std::move(text);
  file_->write_in_background(text_, [](const Result<>& written) {
    if (written) return;
    log::warning(
        "Can't save this node's role: {}. It would restart with an earlier role. Repair state-dir, then run CONFIG "
        "REWRITE.",
        written.error().text);
  });
}

Result<> RoleFile::sync() {
  if (!file_ || (file_->finish() && fs_.exists(file_->path()))) return {};
  file_->write_in_background(text_, [](const Result<>&) {});  // so that finish() forgets an earlier failure
  return file_->finish();
}

}  // namespace holdfast::node
