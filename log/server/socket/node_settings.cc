#include "log/server/socket/node_settings.h"

#include "log/server/security/scram.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::log {
namespace {

using NodeProperty = Property<NodeSettings>;

constexpr NodeProperty node_number(std::string_view name, std::int64_t NodeSettings::* member,
                                   std::int64_t min, std::int64_t max, std::string_view doc) {
  return {.name = name, .member = member, .min = min, .max = max, .doc = doc};
}

constexpr NodeProperty node_text(std::string_view name, std::string NodeSettings::* member,
                                 std::string_view doc, std::string_view one_of = {}) {
  return {.name = name, .member = member, .one_of = one_of, .doc = doc};
}

constexpr std::array kNodeProperties{
    node_number("controller.quorum.election.timeout.ms", &NodeSettings::election_timeout_ms, 50,
                600'000, "Time without a controller after which a voter starts an election."),
    node_number("broker.heartbeat.interval.ms", &NodeSettings::heartbeat_interval_ms, 10, 600'000,
                "Interval between a node's heartbeats to the controller."),
    node_number("broker.session.timeout.ms", &NodeSettings::session_timeout_ms, 100, 3'600'000,
                "Time without a heartbeat after which a node is fenced."),
    node_number("replica.lag.time.max.ms", &NodeSettings::replica_lag_ms, 100, 3'600'000,
                "A follower that has not caught up for this long leaves the ISR."),
    node_number("replica.fetch.wait.max.ms", &NodeSettings::replica_fetch_wait_ms, 10, 600'000,
                "How long a follower's fetch waits for records."),
    node_number("replica.fetch.response.max.bytes", &NodeSettings::replica_fetch_bytes, 1024,
                64 << 20, "Maximum bytes of records for a follower, except for the first batch."),
    NodeProperty{.name = "auto.leader.rebalance.enable",
                 .member = &NodeSettings::rebalances_leaders,
                 .doc = "Whether leadership returns to preferred replicas automatically."},
    node_number("leader.imbalance.check.interval.seconds", &NodeSettings::rebalance_seconds, 1,
                INT32_MAX, "Interval between checks for preferred leaders."),
    node_number("default.replication.factor", &NodeSettings::replication_factor, -1, INT16_MAX,
                "Replicas of new and internal topics; -1 is the number of voters, up to 3."),
    node_text("broker.rack", &NodeSettings::rack, "The node's rack or zone; --rack overrides it."),
    node_text("security.inter.broker.protocol", &NodeSettings::node_protocol,
              "Security protocol between nodes; the default is that of the first listener.",
              "PLAINTEXT,SSL,SASL_PLAINTEXT,SASL_SSL"),
    node_text("sasl.mechanism.inter.broker.protocol", &NodeSettings::node_mechanism,
              "SASL mechanism of the node; the default is the first enabled SCRAM mechanism.",
              "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
    node_text("weir.inter.broker.username", &NodeSettings::node_user,
              "SASL user of the node and of the clients in its process."),
    node_text("weir.inter.broker.password", &NodeSettings::node_password,
              "Password of weir.inter.broker.username."),
};

Error invalid_node_setting(std::string_view problem) {
  return {Errc::kInvalidConfig, fmt::format("server: {}", problem)};
}

Status configure_replication(const NodeSettings& settings, NodeConfig& config) {
  if (settings.heartbeat_interval_ms * 2 > settings.session_timeout_ms) {
    return invalid_node_setting(
        "broker.session.timeout.ms is less than twice broker.heartbeat.interval.ms; change one of "
        "them");
  }
  if (settings.replica_fetch_wait_ms >= settings.replica_lag_ms) {
    return invalid_node_setting(
        "replica.fetch.wait.max.ms is not below replica.lag.time.max.ms; change one of them");
  }
  if (settings.replication_factor == 0) {
    return invalid_node_setting("default.replication.factor is 0; set it to -1, or to 1 or more");
  }
  using Millis = NodeConfig::Millis;
  config.election_timeout = Millis(settings.election_timeout_ms);
  config.heartbeat_interval = Millis(settings.heartbeat_interval_ms);
  config.session_timeout = Millis(settings.session_timeout_ms);
  config.replica_lag_max = Millis(settings.replica_lag_ms);
  config.fetch_wait_max = Millis(settings.replica_fetch_wait_ms);
  config.fetch_bytes_max = static_cast<std::size_t>(settings.replica_fetch_bytes);
  config.leader_rebalance_interval =
      std::chrono::seconds(settings.rebalances_leaders ? settings.rebalance_seconds : 0);
  config.replication_factor = static_cast<std::int32_t>(settings.replication_factor);
  if (config.rack.empty()) {
    config.rack = settings.rack;
  }
  return {};
}

SaslCredentials node_credentials(const NodeSettings& settings, const ServerSecurity& security) {
  SaslCredentials credentials{settings.node_mechanism, settings.node_user, settings.node_password};
  if (credentials.mechanism.empty()) {
    const auto scram = std::ranges::find_if(security.sasl_mechanisms, [](const std::string& name) {
      return scram_hash_of(name).has_value();
    });
    credentials.mechanism = scram != security.sasl_mechanisms.end() ? *scram : "PLAIN";
  }
  return credentials;
}

Status check_node_credentials(const SaslCredentials& credentials, const ServerSecurity& security) {
  if (credentials.user.empty() || credentials.password.empty() || security.users_file.empty()) {
    return invalid_node_setting(
        "nodes use SASL; set weir.inter.broker.username and weir.inter.broker.password to a user "
        "in weir.sasl.users.file");
  }
  if (std::ranges::count(security.sasl_mechanisms, credentials.mechanism) == 0) {
    return invalid_node_setting(
        "sasl.mechanism.inter.broker.protocol is not in sasl.enabled.mechanisms; add it there");
  }
  return {};
}

Result<NodeSecurityOptions> node_security(const ListenerConfig& listener,
                                          const SaslCredentials& credentials,
                                          const ServerSecurity& security) {
  NodeSecurityOptions options{.users_file = security.users_file,
                              .sasl_mechanisms = security.sasl_mechanisms,
                              .super_users = security.super_users};
  if (listener.uses_sasl) {
    WEIR_TRY(check_node_credentials(credentials, security));
    options.sasl = credentials;
  }
  if (listener.uses_tls) {
    if (security.tls.certificate_file.empty()) {
      return invalid_node_setting("nodes use TLS; set ssl.keystore.location");
    }
    if (!listener.uses_sasl && security.tls.trust_file.empty()) {
      return invalid_node_setting(
          "nodes identify each other by their certificates; set ssl.truststore.location");
    }
    options.tls = security.tls;
  }
  if (!options.sasl && !options.tls && !listener.address.is_loopback() &&
      !security.allow_unauthenticated) {
    return invalid_node_setting(fmt::format(
        "the node address {} would let anyone on the network read and change the log; use a "
        "loopback address, set security.inter.broker.protocol to SSL or SASL_SSL, or pass "
        "--allow-unauthenticated",
        listener.address.to_string()));
  }
  return options;
}

ClientProperties own_client_properties(const SaslCredentials& credentials,
                                       const ServerSecurity& security) {
  const ListenerConfig& listener = security.first_listener;
  const TlsOptions& tls = security.tls;
  ClientProperties properties{{"security.protocol", listener.protocol()}};
  if (listener.uses_sasl) {
    properties.insert({{"sasl.mechanism", credentials.mechanism},
                       {"sasl.username", credentials.user},
                       {"sasl.password", credentials.password}});
  }
  if (listener.uses_tls) {
    properties.emplace("ssl.ca.location", tls.trust_file);
  }
  if (listener.uses_tls && tls.client_certificates != ClientCertificates::kNone) {
    properties.insert(
        {{"ssl.certificate.location", tls.certificate_file},
         {"ssl.key.location", tls.key_file.empty() ? tls.certificate_file : tls.key_file},
         {"ssl.key.password", tls.key_password}});
  }
  std::erase_if(properties, [](const auto& property) { return property.second.empty(); });
  return properties;
}

// Properties of one group replace each other's defaults, whether their names are Java's or
// librdkafka's.
std::string_view client_property_group(std::string_view name) {
  if (name == "sasl.username" || name == "sasl.password" || name == "sasl.jaas.config") {
    return "sasl.username";
  }
  if (name.starts_with("ssl.ca.") || name.starts_with("ssl.truststore.")) {
    return "ssl.ca";
  }
  if (name.starts_with("ssl.key") || name.starts_with("ssl.certificate.")) {
    return "ssl.key";
  }
  return name == "sasl.mechanisms" ? "sasl.mechanism" : name;
}

}  // namespace

std::span<const Property<NodeSettings>> node_properties() {
  return kNodeProperties;
}

Result<NodeSetup> NodeSetup::make(const ClusterOptions& cluster, const NodeSettings& settings,
                                  const ServerSecurity& security) {
  NodeSetup setup;
  WEIR_TRY_ASSIGN(setup.config, parse_cluster_options(cluster));
  WEIR_TRY(configure_replication(settings, setup.config));
  Endpoint& endpoint = setup.config.node_endpoint;
  const std::string protocol =
      settings.node_protocol.empty() ? security.first_listener.protocol() : settings.node_protocol;
  WEIR_TRY_ASSIGN(const SocketAddress address,
                  SocketAddress::resolve(endpoint.host, endpoint.port));
  const ListenerConfig listener{.name = endpoint.name,
                                .address = address,
                                .uses_tls = protocol.ends_with("SSL"),
                                .uses_sasl = protocol.starts_with("SASL"),
                                .advertised_host = endpoint.host};
  endpoint.security_protocol = listener.protocol_id();
  for (auto& [id, voter] : setup.config.voters) {
    voter.security_protocol = endpoint.security_protocol;
  }
  const SaslCredentials credentials = node_credentials(settings, security);
  setup.transport = {.cluster_id = cluster.cluster_id,
                     .address = address,
                     .session_timeout = setup.config.session_timeout};
  WEIR_TRY_ASSIGN(setup.transport.security, node_security(listener, credentials, security));
  setup.client_properties =
      with_client_defaults(cluster.client_properties, own_client_properties(credentials, security));
  return setup;
}

Result<std::string> default_node_listener(const ClusterOptions& cluster,
                                          const NodeSettings& settings) {
  WEIR_TRY_ASSIGN(NodeConfig config, parse_cluster_options(cluster));
  config.node_endpoint.port = 0;
  return fmt::format("{}://{}",
                     settings.node_protocol.empty() ? "PLAINTEXT" : settings.node_protocol,
                     config.node_endpoint.address());
}

ClientProperties with_client_defaults(const ClientProperties& given,
                                      const ClientProperties& defaults) {
  ClientProperties properties = given;
  for (const auto& fallback : defaults) {
    const auto replaces = [&](const auto& own) {
      return client_property_group(own.first) == client_property_group(fallback.first);
    };
    if (std::ranges::none_of(given, replaces)) {
      properties.insert(fallback);
    }
  }
  return properties;
}

}  // namespace weir::log
