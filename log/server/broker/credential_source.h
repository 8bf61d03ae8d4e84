#pragma once

#include "log/format/metadata/metadata_image.h"

#include <weir/runtime/result.h>

#include <string_view>

namespace weir::log {

// What the SCRAM requests need from the server's security layer.
// Threading: thread-safe.
class CredentialSource {
 public:
  virtual ~CredentialSource() = default;

  // The users of this server's users file, without their salts and keys. Blocks on the disk.
  virtual Result<ScramCredentials> file_users() const = 0;
  // Checks the user name, and sets the two keys. Errors: kInvalidArgument.
  virtual Status derive_keys(std::string_view salted_password,
                             ScramMetadataRecord& credential) const = 0;
};

}  // namespace weir::log
