#include "log/server/security/stored_credentials.h"

#include "log/server/security/user_store.h"

#include <utility>

namespace weir::log {
namespace {

ScramHash hash_of_credential(const ScramMetadataRecord& credential) {
  return credential.mechanism == ScramMetadataRecord::kSha256 ? ScramHash::kSha256
                                                              : ScramHash::kSha512;
}

class ServerCredentials final : public CredentialSource {
 public:
  explicit ServerCredentials(std::string users_file) : users_file_(std::move(users_file)) {}

  Result<ScramCredentials> file_users() const override {
    ScramCredentials all;
    if (users_file_.empty()) {
      return all;
    }
    WEIR_TRY_ASSIGN(const UserTable users, read_users(posix_file_system(), users_file_));
    for (const auto& [name, verifiers] : users) {
      for (const ScramVerifier& verifier : verifiers) {
        const std::int8_t mechanism = verifier.hash == ScramHash::kSha256
                                          ? ScramMetadataRecord::kSha256
                                          : ScramMetadataRecord::kSha512;
        all[name][mechanism] = {name, mechanism, {}, {}, {}, verifier.iterations};
      }
    }
    return all;
  }

  Status derive_keys(std::string_view salted_password,
                     ScramMetadataRecord& credential) const override {
    WEIR_TRY(check_user_name(credential.user));
    std::optional<ScramVerifier> verifier = ScramVerifier::from_salted_password(
        hash_of_credential(credential), salted_password, credential.salt, credential.iterations);
    if (!verifier) {
      return Error(Errc::kInvalidArgument,
                   "the salted password does not have the size of the mechanism's hash");
    }
    credential.stored_key = std::move(verifier->stored_key);
    credential.server_key = std::move(verifier->server_key);
    return {};
  }

 private:
  const std::string users_file_;
};

}  // namespace

std::vector<ScramVerifier> stored_verifiers(const MetadataCache& metadata,
                                            const std::string& user) {
  return metadata.read([&user](const MetadataImage& image) {
    std::vector<ScramVerifier> verifiers;
    const auto found = image.scram_credentials().find(user);
    if (found == image.scram_credentials().end()) {
      return verifiers;
    }
    for (const auto& [mechanism, stored] : found->second) {
      if (stored.iterations > 0 && stored.iterations <= kScramIterationsMax) {
        verifiers.push_back({hash_of_credential(stored), stored.iterations, stored.salt,
                             stored.stored_key, stored.server_key});
      }
    }
    return verifiers;
  });
}

std::shared_ptr<const CredentialSource> make_credential_source(std::string users_file) {
  return std::make_shared<ServerCredentials>(std::move(users_file));
}

}  // namespace weir::log
