// The `aclfile`: where ACL LOAD reads the users from and ACL SAVE writes them to. Executor thread only.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "common/access/users.h"
#include "common/config/loader.h"
#include "common/fs/file_system.h"

namespace holdfast::server {

class AclFile {
 public:
  // `path` is "" if there is no ACL file.
  AclFile(FileSystem& fs, std::string path) : fs_(fs), path_(std::move(path)) {}

  bool configured() const { return !path_.empty(); }
  // Replaces all users by those of the file. On an error, in Redis's words, no user has changed.
  Result<> load(access::Users& users) const;
  // Writes all users to the file and keeps its comments.
  Result<> save(const access::Users& users) const;

  struct Exempt {
    access::UserFilter from_loading;  // load() does not change these users
    access::UserFilter from_saving;   // save() does not change their lines
  };
  void exempt(Exempt users) { exempt_ = std::move(users); }

 private:
  FileSystem& fs_;
  const std::string path_;
  Exempt exempt_;
};

// Loads the users when a server starts, from its `user` lines or its ACL file, but not from both. `password` is
// requirepass. Returns what is wrong: then the server must not start.
std::vector<config::LateMistake> load_users(access::Users& users, std::span<const access::Words> lines,
                                            const AclFile& file, std::string_view password);

// Logs the mistakes with which a server must not start. Fails if there are any.
Result<> check_none(std::span<const config::LateMistake> mistakes);

}  // namespace holdfast::server
