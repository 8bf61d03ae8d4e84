#pragma once

#include <string>
#include <vector>

// NOLINTNEXTLINE(readability-identifier-naming): the name is OpenSSL's
struct X509_name_st;

namespace weir::log {

// The subject of a certificate as text (RFC 2253).
struct CertificateSubject {
  // As Java's X500Principal.getName(), which is what Kafka uses.
  std::string name;
  // The spellings that differ from `name`: OpenSSL's, which Weir 0.2 used, and that of Java 17,
  // which decodes every string type as UTF-8.
  std::vector<std::string> aliases = {};

  static CertificateSubject of(const X509_name_st* subject);
};

}  // namespace weir::log
