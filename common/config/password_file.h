// A file with one password, or with two while the password is being changed: requirepass-file, masterauth-file and
// the like. Each line is a password, without the blanks around it. No message shows any of the content.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/access/login.h"
#include "common/base/result.h"
#include "common/config/loader.h"
#include "common/fs/file_system.h"

namespace holdfast::config {

// Returns the passwords in a file. The error names the file and the cause.
Result<access::Passwords> read_passwords(FileSystem& fs, const std::string& path);

// Returns a warning if one of a file's passwords was probably meant as a comment.
std::optional<std::string> comment_warning(std::string_view option, std::string_view path,
                                           const access::Passwords& passwords);

class PasswordFile {
 public:
  // `option` is the one that takes the password itself, such as "requirepass". `path` is "" if there is no file.
  PasswordFile(FileSystem& fs, std::string option, std::string path);

  // Reads the file at startup, and adds to `mistakes` why the server must not start. `given` is the value of `option`.
  void load(std::string_view given, std::vector<LateMistake>& mistakes);
  // Changes to another file, or to none, for CONFIG SET. Nothing changes if load() would find a mistake.
  Result<> change(std::string path, std::string_view given);
  // Fails if `option` must not have this value, because there is a file.
  Result<> check_given(std::string_view given) const;
  // Reads the file again, and returns whether the passwords have changed. If the file is unusable, they stay as they
  // are, and the cause is logged once. Call it once a second.
  bool reread();

  bool configured() const { return !path_.empty(); }
  // Empty if there is no file. The reference stays valid, and follows the file.
  const access::Passwords& passwords() const { return passwords_; }

 private:
  FileSystem& fs_;
  const std::string option_;
  std::string path_;
  access::Passwords passwords_;
  std::string problem_;  // of the last reread
};

}  // namespace holdfast::config
