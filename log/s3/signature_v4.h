#pragma once

#include <weir/runtime/types.h>

#include <map>
#include <string>
#include <string_view>

// AWS Signature Version 4, in the form that S3 uses: the path is encoded once and not normalized.

namespace weir::log::s3 {

using Fields = std::map<std::string, std::string>;

struct Credentials {
  std::string access_key;  // empty: requests are not signed
  std::string secret_key;
  std::string session_token = {};
  friend bool operator==(const Credentials&, const Credentials&) = default;
};

struct SignedParts {
  std::string_view method;
  std::string_view path;   // from encode_path()
  std::string_view query;  // from encode_query()
  // All are signed. Names are in lower case, and include x-amz-date and x-amz-content-sha256.
  const Fields& headers;
};

std::string encode_path(std::string_view path);
// Sorted, as the signature requires.
std::string encode_query(const Fields& query);
// "20130524T000000Z".
std::string amz_date(Timestamp time);
// Empty if OpenSSL does not offer MD5.
std::string md5_base64(std::string_view bytes);

// The value of the Authorization header.
std::string authorization(const SignedParts& request, const Credentials& credentials,
                          std::string_view region);

}  // namespace weir::log::s3
