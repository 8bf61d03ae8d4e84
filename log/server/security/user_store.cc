#include "log/server/security/user_store.h"

#include "log/server/security/text_split.h"

#include <weir/runtime/json_text.h>

#include <fmt/format.h>

#include <algorithm>

namespace weir::log {
namespace {

constexpr std::size_t kUsersFileBytesMax = 16U << 20U;
constexpr std::size_t kUserNameBytesMax = 255;

Result<UserTable> parse_users(std::string_view text, const std::string& path) {
  UserTable users;
  std::size_t number = 0;
  for (const std::string_view line : split_at(text, '\n')) {
    ++number;
    const std::vector<std::string_view> words = list_items(line, ' ');
    if (words.empty()) {
      continue;
    }
    std::vector<ScramVerifier> verifiers;
    for (std::size_t i = 1; i < words.size(); ++i) {
      if (std::optional<ScramVerifier> verifier = ScramVerifier::parse(words[i])) {
        verifiers.push_back(std::move(*verifier));
      }
    }
    if (verifiers.empty() || verifiers.size() != words.size() - 1 ||
        !users.emplace(words[0], std::move(verifiers)).second) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("{}:{} is not a unique user name followed by SCRAM verifiers; "
                               "remove the line and run: weir user add",
                               path, number));
    }
  }
  return users;
}

}  // namespace

Status check_user_name(std::string_view name) {
  const auto is_blank = [](unsigned char c) { return c <= ' ' || c == 0x7f; };
  if (!name.empty() && name.size() <= kUserNameBytesMax && is_utf8(name) &&
      std::ranges::none_of(name, is_blank) && name != "*" && name != "ANONYMOUS") {
    return {};
  }
  return Error(Errc::kInvalidArgument,
               fmt::format("{} is not a valid user name; use 1 to {} bytes of UTF-8 without "
                           "spaces or control characters, other than * and ANONYMOUS",
                           json_string(name.substr(0, 2 * kUserNameBytesMax)), kUserNameBytesMax));
}

Result<UserTable> read_users(FileSystem& files, const std::string& path) {
  WEIR_TRY_ASSIGN(const std::string text, read_file(files, path, kUsersFileBytesMax));
  return parse_users(text, path);
}

Result<ScramVerifier> UserStore::find(const std::string& user, std::optional<ScramHash> hash) {
  // Size and modification time can both survive a change of password, so compare the contents.
  WEIR_TRY_ASSIGN(std::string text, read_file(files_, path_, kUsersFileBytesMax));
  if (text != text_) {
    WEIR_TRY_ASSIGN(users_, parse_users(text, path_));
    text_ = std::move(text);
  }
  ScramVerifier decoy;
  decoy.hash = hash.value_or(ScramHash::kSha256);
  decoy.salt = hmac(decoy.hash, decoy_key_, user).substr(0, kScramSaltBytes);
  decoy.stored_key = secure_random_bytes(kScramSaltBytes);  // no digest has this length
  std::vector<ScramVerifier> verifiers;
  if (const auto found = users_.find(user); found != users_.end()) {
    verifiers = found->second;
  } else if (stored_) {
    WEIR_TRY_ASSIGN(verifiers, stored_(user));
  }
  for (const ScramVerifier& verifier : verifiers) {
    if (!hash || verifier.hash == *hash) {
      return verifier;
    }
  }
  return decoy;
}

}  // namespace weir::log
