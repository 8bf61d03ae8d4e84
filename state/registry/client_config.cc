#include "state/registry/client_config.h"

#include <weir/runtime/file_system.h>
#include <weir/state/registry/schema_registry_client.h>

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <curl/curl.h>
#include <memory>

namespace weir::registry_client {
namespace {

using ClientProperty = Property<Settings>;
constexpr std::string_view kSettingPrefix = "schema.registry.";
constexpr std::int64_t kHourMs = 3'600'000;
constexpr std::int64_t kYearSeconds = 31'536'000;
constexpr std::size_t kServerTextMax = 2'000;

constexpr ClientProperty text_property(std::string_view name, std::string Settings::* member,
                                       std::string_view doc, std::string_view one_of = {}) {
  return {.name = name, .member = member, .one_of = one_of, .doc = doc};
}

constexpr ClientProperty number_property(std::string_view name, std::int64_t Settings::* member,
                                         std::int64_t min, std::int64_t max, std::string_view doc) {
  return {.name = name, .member = member, .min = min, .max = max, .one_of = {}, .doc = doc};
}

constexpr std::array kClientProperties{
    text_property("schema.registry.url", &Settings::urls,
                  "Comma-separated http or https URLs of one registry."),
    text_property("basic.auth.credentials.source", &Settings::basic_source,
                  "Where the user and password are. Default: USER_INFO if that is set, else URL.",
                  "URL,USER_INFO"),
    text_property("basic.auth.user.info", &Settings::user_info, "USER:PASSWORD."),
    text_property("bearer.auth.credentials.source", &Settings::bearer_source,
                  "Where the bearer token is.", "STATIC_TOKEN"),
    text_property("bearer.auth.token", &Settings::token, "A bearer token."),
    text_property("bearer.auth.logical.cluster", &Settings::logical_cluster,
                  "Sent in the header target-sr-cluster."),
    text_property("bearer.auth.identity.pool.id", &Settings::identity_pool,
                  "Sent in the header Confluent-Identity-Pool-Id."),
    text_property("schema.registry.ssl.truststore.location", &Settings::truststore,
                  "PEM file of trusted CA certificates. Default: the system's."),
    text_property("schema.registry.ssl.keystore.location", &Settings::keystore,
                  "PEM file with the client's certificate chain and private key."),
    text_property("schema.registry.ssl.key.location", &Settings::key,
                  "A separate PEM file for the private key."),
    text_property("schema.registry.ssl.key.password", &Settings::key_password,
                  "Password of an encrypted private key."),
    text_property("schema.registry.ssl.endpoint.identification.algorithm",
                  &Settings::identification,
                  "https; empty or none accepts a trusted certificate for any host."),
    text_property("proxy.host", &Settings::proxy_host, "Host of an HTTP proxy."),
    number_property("proxy.port", &Settings::proxy_port, 1, 65'535, "Port of the proxy."),
    number_property("http.connect.timeout.ms", &Settings::connect_timeout_ms, 1, kHourMs,
                    "Timeout for a connection, including TLS."),
    number_property("http.read.timeout.ms", &Settings::request_timeout_ms, 1, kHourMs,
                    "Timeout for one attempt. All attempts together take at most twice this."),
    number_property("max.retries", &Settings::retries, 0, 100,
                    "How often a request is repeated after it has failed on every URL."),
    number_property("retries.wait.ms", &Settings::retry_wait_ms, 0, kHourMs,
                    "First pause after a failure. It doubles with each further one."),
    number_property("retries.max.wait.ms", &Settings::retry_wait_max_ms, 0, kHourMs,
                    "Longest pause after a failure."),
    number_property("weir.registry.response.bytes.max", &Settings::response_bytes_max, 1'024,
                    1 << 30, "A larger response is an error."),
    number_property("weir.registry.cache.bytes", &Settings::cache_bytes, 0, INT64_MAX,
                    "Size of the cache. The least recently used entries are dropped."),
    number_property("latest.cache.ttl.sec", &Settings::latest_ttl_sec, -1, kYearSeconds,
                    "How long a latest version or a look-up is cached; -1 for no limit."),
    number_property("missing.id.cache.ttl.sec", &Settings::missing_id_ttl_sec, 0, kYearSeconds,
                    "How long an unknown id or GUID is cached."),
    number_property("missing.version.cache.ttl.sec", &Settings::missing_version_ttl_sec, 0,
                    kYearSeconds, "How long an unknown version is cached."),
    number_property("missing.schema.cache.ttl.sec", &Settings::missing_schema_ttl_sec, 0,
                    kYearSeconds, "How long a look-up that found nothing is cached.")};

// The table's spelling, or empty. As in Confluent's clients, every name can have the prefix.
std::string_view canonical_setting(std::string_view name) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 2> kPythonNames{
      {{"schema.registry.ssl.ca.location", "schema.registry.ssl.truststore.location"},
       {"schema.registry.ssl.certificate.location", "schema.registry.ssl.keystore.location"}}};
  for (const auto& [alias, canonical] : kPythonNames) {
    if (name == alias) {
      return canonical;
    }
  }
  for (const ClientProperty& property : kClientProperties) {
    if (name == property.name ||
        (name.starts_with(kSettingPrefix) && name.substr(kSettingPrefix.size()) == property.name)) {
      return property.name;
    }
  }
  return {};
}

Error invalid_client_setting(std::string_view problem) {
  return {Errc::kInvalidConfig, fmt::format("schema registry client: {}", problem)};
}

bool is_control_character(char c) {
  return static_cast<unsigned char>(c) < 0x20 || c == 0x7f;
}

std::string url_part(CURLU* url, CURLUPart part, unsigned flags = 0) {
  char* text = nullptr;
  std::string copy = curl_url_get(url, part, &text, flags) == CURLUE_OK ? text : "";
  curl_free(text);
  return copy;
}

// The errors do not quote the URL, which may hold a password.
Result<Address> parse_address(const std::string& text, std::size_t number) {
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> url(curl_url(), curl_url_cleanup);
  const bool is_valid = (text.starts_with("http://") || text.starts_with("https://")) &&
                        text.find_first_of("?#") == std::string::npos &&
                        curl_url_set(url.get(), CURLUPART_URL, text.c_str(), 0) == CURLUE_OK &&
                        url_part(url.get(), CURLUPART_PATH).find('@') == std::string::npos;
  if (!is_valid) {
    return invalid_client_setting(
        fmt::format("URL {} of schema.registry.url is not valid; write "
                    "http[s]://[USER:PASSWORD@]HOST[:PORT][/PATH], and percent-encode the password",
                    number));
  }
  Address address;
  if (const std::string user = url_part(url.get(), CURLUPART_USER, CURLU_URLDECODE);
      !user.empty()) {
    address.user_info = user + ":" + url_part(url.get(), CURLUPART_PASSWORD, CURLU_URLDECODE);
  }
  curl_url_set(url.get(), CURLUPART_USER, nullptr, 0);
  curl_url_set(url.get(), CURLUPART_PASSWORD, nullptr, 0);
  address.url = url_part(url.get(), CURLUPART_URL);
  address.url.erase(address.url.find_last_not_of('/') + 1);
  return address;
}

Result<std::vector<Address>> parse_addresses(const Settings& settings) {
  std::vector<Address> addresses;
  for (std::size_t begin = 0; begin < settings.urls.size();) {
    const std::size_t end = std::min(settings.urls.find(',', begin), settings.urls.size());
    std::string text = settings.urls.substr(begin, end - begin);
    text.erase(0, text.find_first_not_of(' '));
    text.erase(text.find_last_not_of(' ') + 1);
    begin = end + 1;
    WEIR_TRY_ASSIGN(Address address, parse_address(text, addresses.size() + 1));
    if (settings.basic_source != "URL" && !settings.user_info.empty()) {
      address.user_info = settings.user_info;
    }
    if (!address.user_info.empty() && !settings.token.empty()) {
      return invalid_client_setting("both a password and bearer.auth.token are set; remove one");
    }
    addresses.push_back(std::move(address));
  }
  if (addresses.empty()) {
    return invalid_client_setting("set schema.registry.url, such as http://localhost:8081");
  }
  return addresses;
}

Status check_security_settings(const Settings& settings) {
  if ((settings.basic_source == "USER_INFO" || !settings.user_info.empty()) &&
      settings.user_info.find(':') == std::string::npos) {
    return invalid_client_setting("set basic.auth.user.info to USER:PASSWORD");
  }
  if (std::ranges::any_of(settings.token + settings.logical_cluster + settings.identity_pool,
                          is_control_character)) {
    return invalid_client_setting(
        "a bearer.auth setting contains a line break or another control character; remove it");
  }
  for (const ClientProperty& property : kClientProperties) {
    const std::string path = property_text(property, settings);
    if (property.name.ends_with(".location") && !path.empty() &&
        !path_exists(posix_file_system(), path)) {
      return invalid_client_setting(
          fmt::format("{}: {} does not exist; specify a PEM file", property.name, path));
    }
  }
  return {};
}

}  // namespace

Result<ClientConfig> ClientConfig::parse(const std::map<std::string, std::string>& given) {
  std::map<std::string, std::string> own;
  for (const auto& [name, value] : given) {
    if (is_registry_client_setting(name)) {
      const std::string_view canonical = canonical_setting(name);
      own[canonical.empty() ? name : std::string(canonical)] = value;
    }
  }
  ClientConfig config;
  WEIR_TRY_ASSIGN(config.settings,
                  parse_settings<Settings>("schema registry client", kClientProperties, own));
  WEIR_TRY(check_security_settings(config.settings));
  WEIR_TRY_ASSIGN(config.addresses, parse_addresses(config.settings));
  return config;
}

std::string ClientConfig::sanitized(std::string text) const {
  std::vector<std::string> secrets{settings.token, settings.key_password};
  for (const Address& address : addresses) {
    secrets.push_back(address.user_info.substr(address.user_info.find(':') + 1));
  }
  // An echo of the Authorization header has the password in Base64.
  if (const std::size_t scheme = text.find("Basic "); scheme != std::string::npos) {
    const std::size_t begin = scheme + 6;
    secrets.push_back(text.substr(begin, text.find_first_of(" \"", begin) - begin));
  }
  for (const std::string& secret : secrets) {
    std::size_t at = secret.empty() ? std::string::npos : text.find(secret);
    for (; at < kServerTextMax; at = text.find(secret, at + 3)) {
      text.replace(at, secret.size(), "***");
    }
  }
  text.resize(std::min(text.size(), kServerTextMax));
  std::ranges::replace_if(text, is_control_character, ' ');
  return text;
}

}  // namespace weir::registry_client

namespace weir {

bool is_registry_client_setting(std::string_view name) {
  return name.starts_with(registry_client::kSettingPrefix) || name.starts_with("basic.auth.") ||
         name.starts_with("bearer.auth.") || !registry_client::canonical_setting(name).empty();
}

std::vector<SettingDescription> registry_client_settings() {
  return describe_settings<registry_client::Settings>(registry_client::kClientProperties);
}

}  // namespace weir
