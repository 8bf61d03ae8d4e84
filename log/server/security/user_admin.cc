#include "log/server/security/descriptor.h"
#include "log/server/security/user_store.h"

#include <weir/log/server.h>
#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <cstdlib>
#include <fcntl.h>
#include <filesystem>
#include <functional>
#include <sys/file.h>
#include <sys/stat.h>

namespace weir::log {
namespace {

constexpr std::size_t kPasswordBytesMax = 1024;

std::string users_text(const UserTable& users) {
  std::string text;
  for (const auto& [name, verifiers] : users) {
    text += name;
    for (const ScramVerifier& verifier : verifiers) {
      text += fmt::format(" {}", verifier.to_string());
    }
    text += '\n';
  }
  return text;
}

// Gives `file` the owner and mode of `path`, if that exists, and the contents `text`.
Status fill_replacement(const Descriptor& file, const std::string& path, std::string_view text) {
  struct stat old = {};
  if (::stat(path.c_str(), &old) == 0 && (::fchown(file.get(), old.st_uid, old.st_gid) != 0 ||
                                          ::fchmod(file.get(), old.st_mode & 0777U) != 0)) {
    return system_call_error("keep the owner and mode of", path);
  }
  while (!text.empty()) {
    const ssize_t written = ::write(file.get(), text.data(), text.size());
    if (written < 0) {
      return system_call_error("write", path);
    }
    text.remove_prefix(static_cast<std::size_t>(written));
  }
  return ::fsync(file.get()) == 0 ? Status() : system_call_error("sync", path);
}

// Unlike replace_file(), this never lets other users read the new file.
Status replace_private_file(const std::string& path, std::string_view text) {
  std::string temporary = fmt::format("{}.XXXXXX", path);
  const Descriptor file(::mkostemp(temporary.data(), O_CLOEXEC));
  if (!file.is_open()) {
    return system_call_error("create a file next to", path);
  }
  Status done = fill_replacement(file, path, text);
  if (done.ok()) {
    done = posix_file_system().rename(temporary, path);
  }
  if (!done.ok()) {
    ::unlink(temporary.c_str());
    return done;
  }
  return posix_file_system().sync_directory(parent_path(path));
}

Status edit_users(const std::string& file, const std::function<Status(UserTable&)>& edit) {
  std::error_code failed;
  const std::filesystem::path path =
      std::filesystem::weakly_canonical(std::filesystem::absolute(file, failed), failed);
  // The lock is on the directory because the file is replaced.
  const Descriptor lock(::open(path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!lock.is_open() || ::flock(lock.get(), LOCK_EX) != 0) {
    return system_call_error("lock the directory of", file);
  }
  Result<UserTable> users = read_users(posix_file_system(), path.string());
  if (!users.ok() && users.error().code() != Errc::kNotFound) {
    return users.error();
  }
  UserTable table = users.ok() ? std::move(*users) : UserTable();
  WEIR_TRY(edit(table));
  return replace_private_file(path.string(), users_text(table));
}

}  // namespace

Status add_user(const std::string& file, const std::string& name, std::string_view password) {
  WEIR_TRY(check_user_name(name));
  if (password.empty() || password.size() > kPasswordBytesMax ||
      password.find('\0') != std::string_view::npos) {
    return Error(Errc::kInvalidArgument,
                 fmt::format("the password of user {} is not valid; use 1 to {} bytes without NUL",
                             name, kPasswordBytesMax));
  }
  return edit_users(file, [&](UserTable& users) {
    users[name] = {
        ScramVerifier::derive(ScramHash::kSha256, password, secure_random_bytes(kScramSaltBytes)),
        ScramVerifier::derive(ScramHash::kSha512, password, secure_random_bytes(kScramSaltBytes))};
    return Status();
  });
}

Status delete_user(const std::string& file, const std::string& name) {
  return edit_users(file, [&](UserTable& users) -> Status {
    if (users.erase(name) == 0) {
      return Error(Errc::kNotFound,
                   fmt::format("{} has no user {}; see: weir user list", file, json_string(name)));
    }
    return {};
  });
}

Result<std::vector<std::string>> list_users(const std::string& file) {
  WEIR_TRY_ASSIGN(const UserTable users, read_users(posix_file_system(), file));
  std::vector<std::string> names;
  names.reserve(users.size());
  for (const auto& [name, verifiers] : users) {
    names.push_back(name);
  }
  return names;
}

}  // namespace weir::log
