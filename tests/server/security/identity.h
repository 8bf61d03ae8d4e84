#pragma once

#include <memory>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <string>
#include <utility>

namespace weir::log::net_testing {

// Writes a self-signed certificate for `address` and its key, which is encrypted unless `password` is empty.
inline void write_identity(const std::string& path, const char* common_name,
                           std::string password = "", const std::string& address = "127.0.0.1") {
  const std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)> key(
      EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"), EVP_PKEY_free);
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(X509_new(), X509_free);
  X509_NAME* const name = X509_get_subject_name(certificate.get());
  for (const auto& [field, value] : {std::pair("O", "Weir"), std::pair("CN", common_name)}) {
    X509_NAME_add_entry_by_txt(name, field, MBSTRING_UTF8,
                               reinterpret_cast<const unsigned char*>(value), -1, -1, 0);
  }
  X509_set_issuer_name(certificate.get(), name);
  X509_gmtime_adj(X509_getm_notBefore(certificate.get()), -3600);
  X509_gmtime_adj(X509_getm_notAfter(certificate.get()), 3600);
  X509_set_pubkey(certificate.get(), key.get());
  X509_set_version(certificate.get(), X509_VERSION_3);
  X509_EXTENSION* const host = X509V3_EXT_conf_nid(nullptr, nullptr, NID_subject_alt_name,
                                                   std::string("IP:").append(address).c_str());
  X509_add_ext(certificate.get(), host, -1);
  X509_EXTENSION_free(host);
  X509_sign(certificate.get(), key.get(), EVP_sha256());
  const std::unique_ptr<BIO, decltype(&BIO_free)> file(BIO_new_file(path.c_str(), "w"), BIO_free);
  PEM_write_bio_X509(file.get(), certificate.get());
  PEM_write_bio_PrivateKey(file.get(), key.get(), password.empty() ? nullptr : EVP_aes_128_cbc(),
                           nullptr, 0, nullptr, password.data());
}

}  // namespace weir::log::net_testing
