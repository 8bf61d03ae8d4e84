#pragma once

#include <weir/log/kafka_backend.h>

#include <string_view>
#include <vector>

namespace weir::log::kafka {

using Properties = std::map<std::string, std::string>;

// KafkaOptions, validated and translated to librdkafka's property names.
struct ClientConfig {
  std::string bootstrap_servers;
  std::string unix_socket;
  Properties properties;
  Duration api_timeout{};
  std::int32_t replication_factor = -1;
  std::function<Result<OAuthToken>()> oauth_token;
  std::vector<std::string> secrets;  // longest first

  // Errors: kInvalidConfig.
  static Result<ClientConfig> parse(const std::string& bootstrap_servers,
                                    const KafkaOptions& options);
  // Where the log is, for messages.
  const std::string& location() const {
    return unix_socket.empty() ? bootstrap_servers : unix_socket;
  }
  // Empty if the property is not set.
  std::string property(const std::string& name) const;
  // Replaces every secret in text that came from librdkafka or a broker.
  std::string redact(std::string text) const;
};

}  // namespace weir::log::kafka
