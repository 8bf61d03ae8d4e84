#include "log/server/socket/server_config.h"

#include "log/server/broker/denial_log.h"
#include "log/server/security/scram.h"
#include "log/server/security/stored_credentials.h"
#include "log/server/security/text_split.h"
#include "log/server/socket/kafka_settings.h"

#include <weir/runtime/http_settings.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace weir::log {
namespace {

struct ServerSettings : NodeSettings {
  std::string listeners;
  std::string advertised_listeners;
  std::string protocol_map;
  std::int64_t connections = 10'000;
  std::int64_t request_bytes = 100 << 20;
  std::int64_t sasl_request_bytes = 16 << 10;
  std::int64_t connection_bytes = 16 << 20;
  std::int64_t total_bytes = 1 << 30;
  std::int64_t idle_ms = 600'000;
  std::int64_t stall_ms = 30'000;
  std::int64_t authentication_ms = 10'000;
  std::int64_t failed_authentication_ms = 100;
  std::int64_t reauthentication_ms = 0;
  std::int64_t quota_windows = 11;
  std::int64_t quota_window_seconds = 1;
  std::int64_t tls_reload_ms = 10'000;
  std::string keystore;
  std::string keystore_type = "PEM";
  std::string key;
  std::string key_password;
  std::string truststore;
  std::string truststore_type = "PEM";
  std::string client_auth = "none";
  std::string mapping_rules = "DEFAULT";
  std::string mechanisms = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512";
  std::string users_file;
  std::string authorizer;
  std::string super_users;
  bool allows_without_acl = false;
  bool auto_create_topics = false;
  std::int64_t partitions = 1;
  std::int64_t fetch_bytes = 55 << 20;
  std::int64_t network_threads = 3;
  std::int64_t io_threads = 4;
  std::int64_t coordination_threads = 8;
};

using ServerProperty = Property<ServerSettings>;

constexpr ServerProperty text_setting(std::string_view name, std::string ServerSettings::* member,
                                      std::string_view doc, std::string_view one_of = {}) {
  return {.name = name, .member = member, .one_of = one_of, .doc = doc};
}

constexpr ServerProperty number_setting(std::string_view name,
                                        std::int64_t ServerSettings::* member, std::int64_t min,
                                        std::int64_t max, std::string_view doc) {
  return {.name = name, .member = member, .min = min, .max = max, .doc = doc};
}

constexpr std::int64_t kTimeoutMsMax = std::int64_t{1} << 40;

constexpr std::array kServerProperties{
    text_setting("listeners", &ServerSettings::listeners,
                 "Comma-separated NAME://HOST:PORT to listen on; an empty host is 0.0.0.0."),
    text_setting("advertised.listeners", &ServerSettings::advertised_listeners,
                 "NAME://HOST:PORT that clients of each listener are told to connect to."),
    text_setting(
        "listener.security.protocol.map", &ServerSettings::protocol_map,
        "NAME:PROTOCOL of listeners not named PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL."),
    number_setting("max.connections", &ServerSettings::connections, 1, INT32_MAX,
                   "Maximum TCP connections; further ones are closed at once."),
    number_setting("socket.request.max.bytes", &ServerSettings::request_bytes, 1024, INT32_MAX,
                   "Maximum size of a request."),
    number_setting("sasl.server.max.receive.size", &ServerSettings::sasl_request_bytes, 1024,
                   1 << 20, "Maximum size of a request before SASL authentication."),
    number_setting("weir.connection.buffer.bytes", &ServerSettings::connection_bytes, 1, INT64_MAX,
                   "Buffered request and response bytes at which a connection is paused."),
    number_setting("weir.server.buffer.bytes", &ServerSettings::total_bytes, 2048, INT64_MAX,
                   "Buffered bytes of all connections; large requests wait above a quarter of it."),
    number_setting("connections.max.idle.ms", &ServerSettings::idle_ms, 1, kTimeoutMsMax,
                   "A TCP connection without requests is closed after this time."),
    number_setting("weir.connection.stall.timeout.ms", &ServerSettings::stall_ms, 1, kTimeoutMsMax,
                   "How long a partly transferred request or response may make no progress."),
    number_setting("weir.authentication.timeout.ms", &ServerSettings::authentication_ms, 1,
                   kTimeoutMsMax, "Time allowed for the TLS handshake and SASL together."),
    number_setting("connection.failed.authentication.delay.ms",
                   &ServerSettings::failed_authentication_ms, 0, 60'000,
                   "Delay before a failed SASL authentication is reported."),
    number_setting("connections.max.reauth.ms", &ServerSettings::reauthentication_ms, 0,
                   kTimeoutMsMax, "How long a SASL authentication is valid; 0 is unlimited."),
    number_setting("quota.window.num", &ServerSettings::quota_windows, 2, 1000,
                   "A client may use the quota of this many windows, less one, at once."),
    number_setting("quota.window.size.seconds", &ServerSettings::quota_window_seconds, 1, 3600,
                   "Length of a quota window."),
    number_setting("weir.ssl.reload.interval.ms", &ServerSettings::tls_reload_ms, 0, kTimeoutMsMax,
                   "Interval between checks for changed certificate files; 0 turns them off."),
    text_setting("ssl.keystore.location", &ServerSettings::keystore,
                 "PEM file with the server's certificate chain and private key."),
    text_setting("ssl.keystore.type", &ServerSettings::keystore_type, "Format of the key store.",
                 "PEM"),
    text_setting("ssl.key.location", &ServerSettings::key,
                 "PEM file with the private key, if the key store does not contain it."),
    text_setting("ssl.key.password", &ServerSettings::key_password,
                 "Password of an encrypted private key."),
    text_setting("ssl.truststore.location", &ServerSettings::truststore,
                 "PEM file with the CA certificates that issue client and node certificates."),
    text_setting("ssl.truststore.type", &ServerSettings::truststore_type,
                 "Format of the trust store.", "PEM"),
    text_setting("ssl.client.auth", &ServerSettings::client_auth,
                 "Whether TLS clients present a certificate.", "none,requested,required"),
    text_setting("ssl.principal.mapping.rules", &ServerSettings::mapping_rules,
                 "Rules that turn the subject of a client's certificate into a user name."),
    text_setting("sasl.enabled.mechanisms", &ServerSettings::mechanisms,
                 "Comma-separated SASL mechanisms that clients may use."),
    text_setting("weir.sasl.users.file", &ServerSettings::users_file,
                 "File of SASL users, maintained by `weir user`."),
    text_setting("authorizer.class.name", &ServerSettings::authorizer, "Set to enforce ACLs.",
                 "StandardAuthorizer,org.apache.kafka.metadata.authorizer.StandardAuthorizer"),
    text_setting("super.users", &ServerSettings::super_users,
                 "Semicolon-separated principals, such as User:admin, that ACLs do not restrict."),
    ServerProperty{.name = "allow.everyone.if.no.acl.found",
                   .member = &ServerSettings::allows_without_acl,
                   .doc = "Whether a resource without ACLs is open to everyone."},
    ServerProperty{.name = "auto.create.topics.enable",
                   .member = &ServerSettings::auto_create_topics,
                   .doc = "Whether a client's request for an unknown topic creates it."},
    number_setting("num.partitions", &ServerSettings::partitions, 1, 10'000,
                   "Partitions of a topic that is created without a count."),
    number_setting("fetch.max.bytes", &ServerSettings::fetch_bytes, 1024, INT32_MAX,
                   "Maximum bytes of records in a fetch response, except for its first batch."),
    number_setting("num.network.threads", &ServerSettings::network_threads, 1, 256,
                   "Threads for client sockets and TLS."),
    number_setting("num.io.threads", &ServerSettings::io_threads, 1, 256,
                   "Threads that append and read."),
    number_setting("weir.coordination.threads", &ServerSettings::coordination_threads, 1, 256,
                   "Threads that serve groups, transactions and administration."),
};

std::vector<ServerProperty> all_server_properties() {
  std::vector<ServerProperty> all(kServerProperties.begin(), kServerProperties.end());
  for (const Property<NodeSettings>& property : node_properties()) {
    all.push_back(
        {.name = property.name,
         .member = std::visit([](auto member) { return decltype(ServerProperty::member)(member); },
                              property.member),
         .min = property.min,
         .max = property.max,
         .one_of = property.one_of,
         .doc = property.doc});
  }
  return all;
}

Error invalid_server_setting(std::string_view problem) {
  return {Errc::kInvalidConfig, fmt::format("server: {}", problem)};
}

Status configure_listeners(const ServerOptions& options, const ServerSettings& settings,
                           ServerConfig& config) {
  Result<std::vector<ListenerConfig>> listeners =
      parse_listeners({.listen = options.listen,
                       .listeners = settings.listeners,
                       .advertised = settings.advertised_listeners,
                       .protocol_map = settings.protocol_map});
  if (!listeners.ok()) {
    return invalid_server_setting(listeners.error().message());
  }
  config.listeners = std::move(*listeners);
  for (const ListenerConfig& listener : config.listeners) {
    const bool authenticates =
        listener.uses_sasl || (listener.uses_tls && settings.client_auth == "required");
    if (!authenticates && !listener.address.is_loopback() && !options.allow_unauthenticated) {
      return invalid_server_setting(fmt::format(
          "listener {} on {} would let anyone on the network read and change the log; use a "
          "loopback address, SASL or ssl.client.auth=required, or pass --allow-unauthenticated",
          listener.name, listener.address.to_string()));
    }
  }
  return {};
}

Result<TlsOptions> tls_options(const ServerSettings& settings, const ClusterOptions& cluster) {
  Result<std::unique_ptr<PrincipalMapper>> mapper = PrincipalMapper::parse(settings.mapping_rules);
  if (!mapper.ok()) {
    return invalid_server_setting(mapper.error().message());
  }
  return TlsOptions{.certificate_file = settings.keystore,
                    .key_file = settings.key,
                    .key_password = settings.key_password,
                    .trust_file = settings.truststore,
                    .mapper = std::move(mapper).value(),
                    .reload = {.interval = std::chrono::milliseconds(settings.tls_reload_ms),
                               .keeps_subject = cluster.is_set()}};
}

Status configure_tls(const ServerSettings& settings, const TlsOptions& tls, ServerConfig& config) {
  if (std::ranges::none_of(config.listeners, &ListenerConfig::uses_tls)) {
    return {};
  }
  if (settings.keystore.empty()) {
    return invalid_server_setting("a listener uses TLS; set ssl.keystore.location");
  }
  config.tls = tls;
  if (settings.client_auth == "none") {
    return {};
  }
  if (settings.truststore.empty()) {
    return invalid_server_setting("ssl.client.auth is enabled; set ssl.truststore.location");
  }
  config.tls->client_certificates = settings.client_auth == "required"
                                        ? ClientCertificates::kRequired
                                        : ClientCertificates::kRequested;
  return {};
}

Status configure_sasl(const ServerSettings& settings, ServerConfig& config) {
  const std::vector<std::string_view> names = list_items(settings.mechanisms, ',');
  const auto is_known = [](std::string_view name) {
    return name == "PLAIN" || scram_hash_of(name).has_value();
  };
  if (names.empty() || !std::ranges::all_of(names, is_known)) {
    return invalid_server_setting(fmt::format("sasl.enabled.mechanisms={}: choose from {}",
                                              settings.mechanisms, ServerSettings().mechanisms));
  }
  config.sasl_mechanisms = std::vector<std::string>(names.begin(), names.end());
  if (std::ranges::none_of(config.listeners, &ListenerConfig::uses_sasl)) {
    return {};
  }
  if (settings.users_file.empty()) {
    return invalid_server_setting(
        "a listener uses SASL; set weir.sasl.users.file to a file created by: weir user add");
  }
  config.users_file = settings.users_file;
  return {};
}

Status configure_limits(const ServerSettings& settings, ServerConfig& config) {
  if (settings.total_bytes / 2 < settings.request_bytes) {
    return invalid_server_setting(
        "weir.server.buffer.bytes is less than twice socket.request.max.bytes; change one of them");
  }
  using std::chrono::milliseconds;
  config.limits = {.connections_max = static_cast<std::size_t>(settings.connections),
                   .request_bytes_max = static_cast<std::size_t>(settings.request_bytes),
                   .sasl_request_bytes_max = static_cast<std::size_t>(settings.sasl_request_bytes),
                   .connection_bytes_max = static_cast<std::size_t>(settings.connection_bytes),
                   .total_bytes_max = static_cast<std::size_t>(settings.total_bytes),
                   .idle_timeout = milliseconds(settings.idle_ms),
                   .stall_timeout = milliseconds(settings.stall_ms),
                   .authentication_timeout = milliseconds(settings.authentication_ms),
                   .failed_authentication_delay = milliseconds(settings.failed_authentication_ms),
                   .session_lifetime = milliseconds(settings.reauthentication_ms),
                   .quota_burst = std::chrono::seconds((settings.quota_windows - 1) *
                                                       settings.quota_window_seconds)};
  config.network_threads = static_cast<std::size_t>(settings.network_threads);
  config.storage_threads = static_cast<int>(settings.io_threads);
  config.coordination_threads = static_cast<int>(settings.coordination_threads);
  return {};
}

Status configure_broker(const ServerSettings& settings, BrokerOptions& broker) {
  broker.auto_create_topics = settings.auto_create_topics;
  broker.default_partitions = static_cast<std::int32_t>(settings.partitions);
  broker.fetch_bytes_max =
      static_cast<std::size_t>(std::min(settings.fetch_bytes, settings.total_bytes / 2));
  // Fetch responses shrink before they can cause a connection to be closed.
  broker.fetch_memory_bytes = static_cast<std::size_t>(settings.total_bytes / 4);
  broker.authorizes = !settings.authorizer.empty();
  broker.allows_without_acl = settings.allows_without_acl;
  broker.credentials = make_credential_source(settings.users_file);
  broker.denials = std::make_shared<DenialLog>();
  for (const std::string_view principal : list_items(settings.super_users, ';')) {
    if (!principal.starts_with("User:")) {
      return invalid_server_setting(
          fmt::format("super.users: {0} is not a principal; write User:{0}", principal));
    }
    broker.super_users.emplace_back(principal);
  }
  for (const ServerProperty& property : kServerProperties) {
    if (!property.name.ends_with(".password")) {
      broker.described_settings.emplace(property.name, property_text(property, settings));
    }
  }
  return {};
}

void describe_node_settings(const ClusterOptions& cluster, const NodeSettings& settings,
                            ServerConfig& config) {
  std::map<std::string, std::string>& described = config.broker.described_settings;
  for (const Property<NodeSettings>& property : node_properties()) {
    if (!property.name.ends_with(".password")) {
      described.emplace(property.name, property_text(property, settings));
    }
  }
  if (settings.node_protocol.empty()) {
    described["security.inter.broker.protocol"] = config.listeners.front().protocol();
  }
  if (const auto& sasl = config.node->transport.security.sasl) {
    described["sasl.mechanism.inter.broker.protocol"] = sasl->mechanism;
  }
  described["controller.quorum.voters"] = cluster.voters;
  config.broker.given_settings.insert({"broker.id", "node.id", "controller.quorum.voters"});
  if (!cluster.rack.empty()) {
    described["broker.rack"] = cluster.rack;
    config.broker.given_settings.insert("broker.rack");
  }
}

void describe_given_settings(const ServerOptions& options, ServerConfig& config) {
  for (const auto& [name, value] : options.properties) {
    config.broker.given_settings.insert(name);
    if (name.starts_with(kHttpSettings)) {
      config.broker.described_settings.emplace(name, value);
    }
  }
  if (!options.listen.empty()) {
    config.broker.given_settings.insert("listeners");
  }
}

Status configure_node(const ServerOptions& options, const ClusterOptions& cluster,
                      const ServerSettings& settings, const TlsOptions& tls, ServerConfig& config) {
  const ServerSecurity security{.first_listener = config.listeners.front(),
                                .tls = config.tls.value_or(tls),
                                .users_file = settings.users_file,
                                .sasl_mechanisms = config.sasl_mechanisms,
                                .super_users = config.broker.super_users,
                                .allow_unauthenticated = options.allow_unauthenticated};
  WEIR_TRY_ASSIGN(config.node, NodeSetup::make(cluster, settings, security));
  config.node->transport.handshake_timeout = config.limits.authentication_timeout;
  return {};
}

}  // namespace

Result<ServerConfig> ServerConfig::parse(const ServerOptions& options,
                                         const ClusterOptions& cluster) {
  std::map<std::string, std::string> own;
  std::map<std::string, std::string> of_http;
  const std::vector<ServerProperty> properties = all_server_properties();
  std::vector<std::string> problems;
  for (const auto& [name, value] : options.properties) {
    const bool is_known = std::ranges::count(properties, name, &ServerProperty::name) > 0;
    if (name.starts_with(kHttpSettings)) {
      of_http.emplace(name, value);
    } else if (auto advice = is_known ? std::nullopt : advice_for_setting(name)) {
      problems.push_back(std::move(*advice));
    } else {
      own.emplace(name, value);
    }
  }
  WEIR_TRY_ASSIGN(ServerSettings settings, parse_settings<ServerSettings>("server", properties, own,
                                                                          {}, std::move(problems)));
  if (cluster.is_set() && options.listen.empty() && list_items(settings.listeners, ',').empty()) {
    WEIR_TRY_ASSIGN(settings.listeners, default_node_listener(cluster, settings));
  }
  ServerConfig config;
  WEIR_TRY_ASSIGN(config.http, parse_http_settings(of_http));
  WEIR_TRY(configure_listeners(options, settings, config));
  WEIR_TRY_ASSIGN(const TlsOptions tls, tls_options(settings, cluster));
  WEIR_TRY(configure_tls(settings, tls, config));
  WEIR_TRY(configure_sasl(settings, config));
  WEIR_TRY(configure_limits(settings, config));
  WEIR_TRY(configure_broker(settings, config.broker));
  if (cluster.is_set()) {
    WEIR_TRY(configure_node(options, cluster, settings, tls, config));
    describe_node_settings(cluster, settings, config);
  }
  describe_given_settings(options, config);
  return config;
}

Status ServerOptions::validate() const {
  return ServerConfig::parse(*this).status();
}

std::vector<SettingDescription> server_settings() {
  return describe_settings<ServerSettings>(all_server_properties());
}

}  // namespace weir::log
