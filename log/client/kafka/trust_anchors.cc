#include "log/client/kafka/trust_anchors.h"

#include <cstdio>

namespace weir::log::kafka {

void trust_intermediate_cas(const ClientConfig& config, rd_kafka_conf_t* conf) {
  if (!config.properties.contains("ssl.ca.location") && !config.properties.contains("ssl.ca.pem")) {
    return;
  }
  // librdkafka cannot set X509_V_FLAG_PARTIAL_CHAIN. OpenSSL reports this error only for a chain
  // that has reached the trust store, and checks signatures, dates and the host name afterwards.
  constexpr int kUnableToGetIssuerCert = 2;  // X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT
  rd_kafka_conf_set_ssl_cert_verify_cb(
      conf, [](rd_kafka_t*, const char*, std::int32_t, int* error, int, const char*, std::size_t,
               char* reason, std::size_t reason_bytes, void*) {
        if (*error == 0 || *error == kUnableToGetIssuerCert) {
          *error = 0;
          return 1;
        }
        std::snprintf(reason, reason_bytes, "OpenSSL verification error %d", *error);
        return 0;
      });
}

}  // namespace weir::log::kafka
