#include "log/client/kafka/client_config.h"

#include "log/client/kafka/handles.h"
#include "log/client/kafka/token_command.h"

#include <weir/runtime/internal/text.h>
#include <weir/runtime/logger.h>

#include <algorithm>
#include <charconv>
#include <iomanip>
#include <sstream>

namespace weir::log::kafka {
namespace {

// Weir's guarantees depend on these, or they have no meaning outside Java.
constexpr std::string_view kIgnoredProperties[] = {"acks",
                                                   "allow.auto.create.topics",
                                                   "auto.commit.enable",
                                                   "auto.offset.reset",
                                                   "bootstrap.servers",
                                                   "client.dns.lookup",
                                                   "delivery.report.only.error",
                                                   "delivery.timeout.ms",
                                                   "enable.auto.commit",
                                                   "enable.idempotence",
                                                   "enable.partition.eof",
                                                   "group.id",
                                                   "group.instance.id",
                                                   "group.protocol",
                                                   "isolation.level",
                                                   "key.deserializer",
                                                   "key.serializer",
                                                   "message.timeout.ms",
                                                   "metadata.broker.list",
                                                   "partition.assignment.strategy",
                                                   "request.required.acks",
                                                   "transaction.timeout.ms",
                                                   "transactional.id",
                                                   "value.deserializer",
                                                   "value.serializer"};

// Properties of Kafka's Java clients and of their plug-ins that librdkafka has no equivalent for. A
// name that ends with a dot is a prefix.
constexpr std::string_view kJavaOnlyProperties[] = {"application.id",
                                                    "auto.include.jmx.reporter",
                                                    "auto.register.schemas",
                                                    "basic.auth.",
                                                    "bearer.auth.",
                                                    "buffer.memory",
                                                    "exclude.internal.topics",
                                                    "interceptor.classes",
                                                    "max.block.ms",
                                                    "max.poll.records",
                                                    "metadata.max.idle.ms",
                                                    "metric.reporters",
                                                    "metrics.",
                                                    "partitioner.",
                                                    "schema.registry.",
                                                    "socket.connection.setup.timeout.max.ms",
                                                    "specific.avro.reader",
                                                    "ssl.enabled.protocols",
                                                    "ssl.keymanager.algorithm",
                                                    "ssl.protocol",
                                                    "ssl.trustmanager.algorithm",
                                                    "ssl.truststore.password",
                                                    "use.latest.version"};

constexpr std::pair<const char*, const char*> kRenamedProperties[] = {
    {"compression.codec", "compression.type"},
    {"fetch.max.wait.ms", "fetch.wait.max.ms"},
    {"fetch.message.max.bytes", "max.partition.fetch.bytes"},
    {"max.request.size", "message.max.bytes"},
    {"queue.buffering.max.ms", "linger.ms"},
    {"receive.buffer.bytes", "socket.receive.buffer.bytes"},
    {"sasl.mechanisms", "sasl.mechanism"},
    {"send.buffer.bytes", "socket.send.buffer.bytes"},
    {"ssl.keystore.certificate.chain", "ssl.certificate.pem"},
    {"ssl.keystore.key", "ssl.key.pem"},
    {"ssl.truststore.certificates", "ssl.ca.pem"}};

std::optional<std::string> take_property(Properties& properties, const std::string& name) {
  auto node = properties.extract(name);
  return node ? std::optional(std::move(node.mapped())) : std::nullopt;
}

Result<std::int32_t> take_integer(Properties& properties, const std::string& name,
                                  std::int32_t fallback) {
  const std::string text = take_property(properties, name).value_or(std::to_string(fallback));
  std::int32_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) {
    return Error(Errc::kInvalidConfig, fmt::format("{} must be an integer, not '{}'", name, text));
  }
  return value;
}

// The syntax is: LoginModule flag name="value" ...;
Status translate_jaas(Properties& properties) {
  const std::optional<std::string> jaas = take_property(properties, "sasl.jaas.config");
  if (!jaas) {
    return {};
  }
  std::istringstream in(jaas->substr(0, jaas->find_last_not_of("; \t\r\n") + 1));
  std::string login_module;
  std::string flag;
  in >> login_module >> flag;
  Properties options;
  for (std::string name; std::getline(in >> std::ws, name, '=');) {
    name.erase(name.find_last_not_of(" \t") + 1);
    const char quote = (in >> std::ws).peek() == '\'' ? '\'' : '"';
    in >> std::quoted(options[name], quote);
  }
  if (!options.contains("username") || !options.contains("password")) {
    return Error(Errc::kInvalidConfig,
                 "sasl.jaas.config needs a username and a password; configure mechanisms other "
                 "than PLAIN and SCRAM with librdkafka's sasl.* properties");
  }
  properties.emplace("sasl.username", options["username"]);
  properties.emplace("sasl.password", options["password"]);
  return {};
}

Status translate_tls(Properties& properties) {
  const auto trust_type = take_property(properties, "ssl.truststore.type");
  if (const auto path = take_property(properties, "ssl.truststore.location")) {
    if (trust_type != "PEM") {
      return Error(Errc::kInvalidConfig,
                   "ssl.truststore.location: Java trust stores are not supported; export the "
                   "certificates with `keytool -list -rfc` and set ssl.ca.location");
    }
    properties.emplace("ssl.ca.location", *path);
  }
  const auto key_type = take_property(properties, "ssl.keystore.type");
  if (key_type == "JKS") {
    return Error(Errc::kInvalidConfig,
                 "ssl.keystore.type: JKS is not supported; convert the key store to PKCS12 or PEM");
  }
  if (key_type == "PEM") {
    if (const auto path = take_property(properties, "ssl.keystore.location")) {
      properties.emplace("ssl.certificate.location", *path);
      properties.emplace("ssl.key.location", *path);
    }
  }
  const auto algorithm = properties.find("ssl.endpoint.identification.algorithm");
  if (algorithm != properties.end() && algorithm->second.empty()) {
    algorithm->second = "none";
  }
  return {};
}

void drop_java_only(Properties& properties) {
  std::erase_if(properties, [](const auto& property) {
    const std::string& name = property.first;
    const bool is_java_only = std::ranges::any_of(kJavaOnlyProperties, [&](std::string_view known) {
      return known.ends_with('.') ? name.starts_with(known) : name == known;
    });
    if (is_java_only) {
      // These two would change which TLS versions are accepted and where a key is written.
      const bool matters =
          name == "partitioner.class" ||
          (name == "ssl.enabled.protocols" && property.second.find("TLSv1.2") == std::string::npos);
      WEIR_LOG(matters ? LogLevel::kWarn : LogLevel::kInfo,
               "ignoring a Kafka client property that only Java clients have property={}", name);
    }
    return is_java_only;
  });
}

Status translate_names(Properties& properties) {
  for (const auto& [name, value] : properties) {
    // Such a name can be a fragment of a secret that was split over two lines, so it is not shown.
    if (name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789._") != std::string::npos) {
      return Error(Errc::kInvalidConfig,
                   "a Kafka client property has a malformed name; check for a value that continues "
                   "on the next line");
    }
  }
  for (const std::string_view name : kIgnoredProperties) {
    if (take_property(properties, std::string(name)) && name != "bootstrap.servers") {
      WEIR_INFO("ignoring a Kafka client property that Weir manages property={}", name);
    }
  }
  for (const auto& [from, to] : kRenamedProperties) {
    if (const auto value = take_property(properties, from)) {
      // Java's -1 and librdkafka's 0 select the system's buffer size.
      const bool is_system_size = *value == "-1" && std::string_view(to).ends_with("buffer.bytes");
      properties.emplace(to, is_system_size ? "0" : *value);
    }
  }
  drop_java_only(properties);
  return {};
}

Status take_token_command(ClientConfig& config) {
  const auto command = take_property(config.properties, kTokenCommandProperty);
  if (!command) {
    return {};
  }
  if (command->empty() || command->find('\0') != std::string::npos) {
    return Error(Errc::kInvalidConfig, "weir.oauth.token.command must be a shell command");
  }
  if (config.oauth_token || config.properties.contains("sasl.oauthbearer.method")) {
    return Error(Errc::kInvalidConfig,
                 "weir.oauth.token.command cannot be combined with sasl.oauthbearer.method or "
                 "KafkaOptions::oauth_token; set only one source of tokens");
  }
  config.oauth_token = [text = *command, timeout = config.api_timeout] {
    return run_token_command(text, timeout);
  };
  return {};
}

// Without a token, librdkafka never connects and reports only a transport failure.
Status check_token_source(const ClientConfig& config) {
  const std::string protocol = weir::internal::lower_case(config.property("security.protocol"));
  const bool uses_tokens = config.property("sasl.mechanism") == "OAUTHBEARER" &&
                           (protocol == "sasl_ssl" || protocol == "sasl_plaintext");
  if (config.oauth_token && !uses_tokens) {
    return Error(Errc::kInvalidConfig,
                 "weir.oauth.token.command and KafkaOptions::oauth_token need "
                 "sasl.mechanism=OAUTHBEARER and a "
                 "security.protocol of SASL_SSL or SASL_PLAINTEXT");
  }
  if (uses_tokens && !config.oauth_token &&
      weir::internal::lower_case(config.property("sasl.oauthbearer.method")) != "oidc" &&
      !config.properties.contains("enable.sasl.oauthbearer.unsecure.jwt") &&
      !config.properties.contains("plugin.library.paths")) {
    return Error(
        Errc::kInvalidConfig,
        "sasl.mechanism=OAUTHBEARER has no source of tokens; set weir.oauth.token.command, "
        "sasl.oauthbearer.method=oidc and its properties, or KafkaOptions::oauth_token");
  }
  return {};
}

std::vector<std::string> secrets_in(const Properties& properties) {
  std::vector<std::string> secrets;
  for (const auto& [name, value] : properties) {
    for (const char* word : {"password", "passphrase", "secret", "key.pem", "oauthbearer.config"}) {
      if (name.find(word) != std::string::npos && !value.empty()) {
        secrets.push_back(value);
      }
    }
  }
  std::ranges::sort(secrets, std::greater(),
                    [](const std::string& secret) { return secret.size(); });
  return secrets;
}

// librdkafka would substitute localhost or port 9092 for a missing part.
Status check_servers(const std::string& servers) {
  std::istringstream in(servers + ",");
  for (std::string server; std::getline(in >> std::ws, server, ',');) {
    const std::size_t port_start = server.rfind(':') + 1;
    const char* end = server.data() + (server.find_last_not_of(' ') + 1);
    std::uint16_t port = 0;
    if (port_start < 2 || std::from_chars(server.data() + port_start, end, port).ptr != end ||
        port == 0) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("bootstrap server '{}' is not of the form HOST:PORT", server));
    }
  }
  return {};
}

}  // namespace

Result<ClientConfig> ClientConfig::parse(const std::string& bootstrap_servers,
                                         const KafkaOptions& options) {
  WEIR_TRY(check_servers(bootstrap_servers));
  ClientConfig config;
  config.bootstrap_servers = bootstrap_servers;
  config.unix_socket = options.unix_socket;
  config.properties = options.properties;
  WEIR_TRY(translate_names(config.properties));
  WEIR_TRY(translate_jaas(config.properties));
  WEIR_TRY(translate_tls(config.properties));
  config.secrets = secrets_in(config.properties);

  WEIR_TRY_ASSIGN(
      const std::int32_t timeout_ms,
      take_integer(config.properties, "default.api.timeout.ms", to_ms(options.api_timeout)));
  if (timeout_ms < 1 || timeout_ms > 1'800'000) {
    return Error(Errc::kInvalidConfig, "default.api.timeout.ms must be from 1 to 1800000");
  }
  config.api_timeout = std::chrono::milliseconds(timeout_ms);
  config.oauth_token = options.oauth_token;
  WEIR_TRY(take_token_command(config));
  WEIR_TRY(check_token_source(config));
  WEIR_TRY_ASSIGN(config.replication_factor, take_integer(config.properties, "replication.factor",
                                                          options.replication_factor));
  if (config.replication_factor < 1 && config.replication_factor != -1) {
    return Error(Errc::kInvalidConfig,
                 "replication.factor must be at least 1, or -1 for the broker's default");
  }
  return config;
}

std::string ClientConfig::property(const std::string& name) const {
  const auto found = properties.find(name);
  return found == properties.end() ? "" : found->second;
}

std::string ClientConfig::redact(std::string text) const {
  constexpr std::string_view kMask = "[redacted]";
  for (const std::string& secret : secrets) {
    for (std::size_t at = text.find(secret); at != std::string::npos;
         at = text.find(secret, at + kMask.size())) {
      text.replace(at, secret.size(), kMask);
    }
  }
  return text;
}

}  // namespace weir::log::kafka
