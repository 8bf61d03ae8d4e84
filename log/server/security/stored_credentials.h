#pragma once

#include "log/directory/metadata_cache.h"
#include "log/server/broker/credential_source.h"
#include "log/server/security/scram.h"

#include <memory>
#include <string>
#include <vector>

// Converts between SCRAM verifiers and the credentials in the metadata log.

namespace weir::log {

// Empty if the log has none for this user.
std::vector<ScramVerifier> stored_verifiers(const MetadataCache& metadata, const std::string& user);

// `users_file` is empty if the server has none.
std::shared_ptr<const CredentialSource> make_credential_source(std::string users_file);

}  // namespace weir::log
