#pragma once

#include "log/server/security/scram.h"

#include <weir/runtime/file_system.h>
#include <weir/runtime/result.h>

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace weir::log {

using UserTable = std::map<std::string, std::vector<ScramVerifier>>;

// Errors: kInvalidArgument.
Status check_user_name(std::string_view name);

// Reads a users file: lines of "NAME VERIFIER...". Errors: kNotFound, kIo, kInvalidConfig (names
// the line, but does not quote it).
Result<UserTable> read_users(FileSystem& files, const std::string& path);

// Looks users up in a file, and those that it lacks among the stored credentials. Both may change at
// any time.
// Threading: confined to one thread, which may wait for the disk.
class UserStore {
 public:
  // Empty for an unknown user. Errors: kUnavailable while the credentials may be outdated.
  using StoredUsers = std::function<Result<std::vector<ScramVerifier>>(const std::string& user)>;

  UserStore(FileSystem& files, std::string path, StoredUsers stored = {})
      : files_(files), path_(std::move(path)), stored_(std::move(stored)) {}

  // For an unknown user, the result is a stable verifier that matches no password, so that the
  // exchange does not reveal who exists. Without `hash`, any verifier of the user is returned.
  // Errors: as read_users() and StoredUsers. Nobody can authenticate while the file is unreadable.
  Result<ScramVerifier> find(const std::string& user, std::optional<ScramHash> hash);

 private:
  FileSystem& files_;
  const std::string path_;
  const StoredUsers stored_;
  const std::string decoy_key_ = secure_random_bytes(32);
  std::string text_;  // from which users_ was parsed
  UserTable users_;
};

}  // namespace weir::log
