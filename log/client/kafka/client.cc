#include "log/client/kafka/client.h"

#include "log/client/kafka/trust_anchors.h"
#include "log/client/kafka/unix_socket.h"
#include "log/format/protocol/client_software.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/logger.h>

#include <cstdlib>
#include <sys/prctl.h>

namespace weir::log::kafka {
namespace {

constexpr std::int16_t kFetchApiKey = 1;
constexpr std::int16_t kMetadataApiKey = 3;
constexpr std::int16_t kFindCoordinatorKey = 10;
constexpr std::int16_t kJoinGroupKey = 11;
constexpr std::int16_t kHeartbeatKey = 12;
constexpr std::int16_t kSyncGroupKey = 14;
constexpr std::int16_t kTxnOffsetCommitKey = 28;

// librdkafka's main thread rounds its sleep down to milliseconds, and spins for the rest before each
// timer, which is most of the CPU time of an idle client. With this slack it oversleeps instead.
constexpr int kMainTimerSlackNanos = 2'000'000;

// Each broker has a thread, and librdkafka does not name the connection of a response.
thread_local int t_broker_socket = -1;

// Metadata has had topic ids since version 10.
void warn_of_topic_ids(std::int16_t api_key, std::int16_t version) {
  static std::atomic<bool> has_warned{false};
  if (api_key == kMetadataApiKey && version >= 10 && library_mishandles_topic_ids() &&
      !has_warned.exchange(true)) {
    WEIR_WARN(
        "this librdkafka can crash if a topic that this process uses is deleted and created again; "
        "install librdkafka 2.10 or newer, or stop the process before you delete a topic "
        "version={}",
        rd_kafka_version_str());
  }
}

Properties merged_properties(ClientContext& context, const ClientSpec& spec) {
  const ClientConfig& config = context.config();
  Properties all = spec.required;
  if (spec.type == RD_KAFKA_CONSUMER) {
    all.emplace("message.max.bytes", "1000");  // only a lower bound for fetch.max.bytes
  }
  all.insert(config.properties.begin(), config.properties.end());
  all.insert(spec.defaults.begin(), spec.defaults.end());
  all.insert({{"allow.auto.create.topics", "false"},
              {"bootstrap.servers", context.bootstrap_servers()},
              {"client.id", "weir"},
              {"reconnect.backoff.max.ms", "1000"},
              {"reconnect.backoff.ms", "20"},
              {"socket.keepalive.enable", "true"},
              {"socket.nagle.disable", "true"},
              {"topic.metadata.refresh.fast.interval.ms", "50"}});
  if (library_mishandles_topic_ids()) {
    all.emplace("client.software.name", protocol::kSoftwareWithoutTopicIds);
  }
  if (library_is_at_least(2, 5)) {
    // With client telemetry, destroying a handle of 2.8 often takes a second, which delays failover.
    all.emplace("enable.metrics.push", "false");
  }
  if (spec.type == RD_KAFKA_CONSUMER) {
    all.insert({{"enable.auto.commit", "false"}, {"enable.auto.offset.store", "false"}});
    if (library_is_at_least(2, 4)) {
      all.emplace("group.protocol", "classic");  // librdkafka plans to change its default
    }
  }
  return all;
}

// The error lists every property that librdkafka rejects.
Status set_properties(rd_kafka_conf_t* conf, const Properties& properties,
                      const ClientConfig& config) {
  std::string problems;
  bool lacks_oidc = false;
  for (const auto& [name, value] : properties) {
    char reason[512] = {};
    if (rd_kafka_conf_set(conf, name.c_str(), value.c_str(), reason, sizeof reason) !=
        RD_KAFKA_CONF_OK) {
      problems += fmt::format("{}Kafka client property {}: {}", problems.empty() ? "" : "; ", name,
                              config.redact(reason));
      lacks_oidc = lacks_oidc || (name.starts_with("sasl.oauthbearer.") &&
                                  text_of(reason).find("in this build") != std::string::npos);
    }
  }
  if (lacks_oidc) {
    problems +=
        "; use a librdkafka that was built with libcurl, or set weir.oauth.token.command or "
        "KafkaOptions::oauth_token";
  }
  return problems.empty() ? Status() : Error(Errc::kInvalidConfig, problems);
}

// A broker that goes down during a handshake causes the same error codes as a rejected login.
bool is_rejected_login(Code code, std::string_view reason) {
  const auto mentions = [reason](const char* text) {
    return reason.find(text) != std::string_view::npos;
  };
  if (code == RD_KAFKA_RESP_ERR__SSL) {
    return mentions("certificate");
  }
  return code == RD_KAFKA_RESP_ERR__AUTHENTICATION && !mentions("transport failure") &&
         !mentions("Timed out") && !mentions("Disconnected");
}

bool is_closed_connection(std::string_view reason) {
  return reason.find("Disconnected") != std::string_view::npos &&
         reason.find("in state UP") != std::string_view::npos;
}

// librdkafka blames a handshake that timed out on the broker's version.
std::string without_version_guess(std::string reason) {
  if (const std::size_t at = reason.find("ApiVersionRequest failed: Local: Timed out");
      at != std::string::npos) {
    reason.resize(at);
    reason += "the server accepted the connection, but the first request timed out";
  }
  return reason;
}

// These logins also fail while the service that issues the credentials is unavailable.
bool needs_login_service(const ClientConfig& config) {
  const std::string mechanism = config.property("sasl.mechanism");
  return mechanism == "OAUTHBEARER" || mechanism == "GSSAPI";
}

std::string login_advice(const ClientConfig& config, std::string_view cause) {
  // The wording is Apache Kafka's. A Weir server accepts the SCRAM messages of every version.
  if (config.property("sasl.mechanism").starts_with("SCRAM") && !library_is_at_least(2, 6, 1) &&
      cause.find("due to invalid credentials") != std::string_view::npos) {
    return fmt::format(
        "check sasl.username and sasl.password; if they are right, Kafka 4 needs librdkafka 2.6.1 "
        "or newer for SCRAM, and this is {}",
        rd_kafka_version_str());
  }
  return "check the sasl.* and ssl.* properties";
}

}  // namespace

std::string ClientContext::bootstrap_servers() {
  // A broker that is gone may be the only bootstrap server.
  const std::string substitutes = server_list(connections_.substitutes());
  const MutexLock lock(mutex_);
  const std::string& servers =
      preferred_until_.expired() ? config_.bootstrap_servers : preferred_servers_;
  return substitutes.empty() ? servers : substitutes + "," + servers;
}

std::string ClientContext::known_servers() {
  const std::string listed = server_list(connections_.listed());
  return bootstrap_servers() + (listed.empty() ? "" : "," + listed);
}

void ClientContext::prefer_servers(const BrokerAddresses& servers) {
  const MutexLock lock(mutex_);
  preferred_servers_ = server_list(servers);
  preferred_until_ = Deadline(std::chrono::seconds(30));
}

std::string ClientContext::sample_topic() {
  const MutexLock lock(mutex_);
  return sample_topic_.empty() ? "weir-broker-watcher" : sample_topic_;
}

void ClientContext::note_topic(const std::string& name) {
  const MutexLock lock(mutex_);
  if (sample_topic_.empty()) {
    sample_topic_ = name;
  }
}

void ClientContext::warn_of_outage(const std::string& cause) {
  const MonotonicTime now = system_clock().monotonic();
  MonotonicTime due = next_warning_;
  if (now >= due && next_warning_.compare_exchange_strong(due, now + std::chrono::seconds(30))) {
    // Not "unreachable": librdkafka counts a broker as down until it next needs a connection to it.
    WEIR_WARN("lost the connection to Kafka, reconnecting servers={} error=\"{}\"",
              config_.bootstrap_servers, cause);
  }
}

Result<std::unique_ptr<Client>> Client::create(std::shared_ptr<ClientContext> context,
                                               const ClientSpec& spec) {
  std::unique_ptr<Client> client(new Client(std::move(context)));
  const ClientConfig& config = client->config();
  client->on_delivery_ = spec.on_delivery;
  ConfPtr conf(rd_kafka_conf_new());
  WEIR_TRY(set_properties(conf.get(), merged_properties(*client->context_, spec), config));
  client->install_callbacks(conf.get());
  if (spec.fetches && config.property("fetch.wait.max.ms").empty()) {
    client->adapt_fetch_wait();
  }
  char reason[512] = {};
  rd_kafka_conf_t* passed = conf.release();
  client->handle_ = rd_kafka_new(spec.type, passed, reason, sizeof reason);
  if (client->handle_ == nullptr) {
    conf.reset(passed);  // librdkafka takes it only on success
    return Error(Errc::kInvalidConfig, "cannot create a Kafka client: " + config.redact(reason));
  }
  if (config.oauth_token) {
    // Otherwise the token would be refreshed only while the client is polled.
    WEIR_TRY(client->check(ErrorPtr(rd_kafka_sasl_background_callbacks_enable(client->get())).get(),
                           "refresh OAUTHBEARER tokens"));
  }
  return client;
}

// librdkafka reads the setting for each request. If a version did not, the fetches would stay short.
void Client::adapt_fetch_wait() {
  Duration longest = FetchWait::kLong;
  if (const double socket_ms = std::strtod(config().property("socket.timeout.ms").c_str(), nullptr);
      socket_ms > 0) {
    // A request that waits behind a fetch must not time out.
    longest = std::clamp<Duration>(std::chrono::milliseconds(static_cast<int>(socket_ms / 2)),
                                   FetchWait::kShort, longest);
  }
  fetch_wait_ =
      std::make_unique<FetchWait>(system_clock().monotonic(), longest, [this](Duration wait) {
        // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): no other call changes a live handle
        auto* const conf = const_cast<rd_kafka_conf_t*>(rd_kafka_conf(handle_));
        rd_kafka_conf_set(conf, "fetch.wait.max.ms", std::to_string(to_ms(wait)).c_str(), nullptr,
                          0);
      });
}

int Client::timer_slack() {
  return ::prctl(PR_GET_TIMERSLACK);
}

void Client::install_callbacks(rd_kafka_conf_t* conf) {
  rd_kafka_conf_set_opaque(conf, this);
  trust_intermediate_cas(config(), conf);
  rd_kafka_conf_set_events(conf, RD_KAFKA_EVENT_REBALANCE);
  rd_kafka_conf_set_error_cb(conf, [](rd_kafka_t*, int code, const char* reason, void* self) {
    static_cast<Client*>(self)->on_error(static_cast<Code>(code), reason);
  });
  rd_kafka_conf_set_log_cb(
      conf, [](const rd_kafka_t* handle, int, const char* facility, const char* text) {
        if (const auto* self = static_cast<const Client*>(rd_kafka_opaque(handle))) {
          const ClientConfig& settings = self->config();
          const LogLevel level =
              settings.properties.contains("debug") ? LogLevel::kInfo : LogLevel::kDebug;
          WEIR_LOG(level, "librdkafka {} {}: {}", rd_kafka_name(handle), facility,
                   settings.redact(text));
        }
      });
  install_socket_callbacks(conf);
  rd_kafka_conf_interceptor_add_on_new(
      conf, "weir",
      [](rd_kafka_t* handle, const rd_kafka_conf_t*, void* self, char*, std::size_t) {
        static_cast<Client*>(self)->install_interceptors(handle);
        return kNoError;
      },
      this);
  if (config().oauth_token) {
    rd_kafka_conf_enable_sasl_queue(conf, 1);
    rd_kafka_conf_set_oauthbearer_token_refresh_cb(
        conf, [](rd_kafka_t* handle, const char*, void* self) {
          static_cast<Client*>(self)->refresh_token(handle);
        });
  }
  if (on_delivery_) {
    rd_kafka_conf_set_dr_msg_cb(conf,
                                [](rd_kafka_t*, const rd_kafka_message_t* message, void* self) {
                                  static_cast<Client*>(self)->on_delivery_(*message);
                                });
  }
}

void Client::install_socket_callbacks(rd_kafka_conf_t* conf) const {
  rd_kafka_conf_set_closesocket_cb(conf, [](int descriptor, void* self) {
    return static_cast<Client*>(self)->close_socket(descriptor);
  });
  if (!config().unix_socket.empty()) {
    rd_kafka_conf_set_socket_cb(conf, [](int, int, int, void*) { return open_unix_socket(); });
    rd_kafka_conf_set_connect_cb(
        conf, [](int descriptor, const sockaddr*, int, const char*, void* self) {
          return connect_unix_socket(descriptor, static_cast<Client*>(self)->config().unix_socket);
        });
    return;
  }
  rd_kafka_conf_set_connect_cb(
      conf, [](int descriptor, const sockaddr* address, int size, const char* broker, void* self) {
        return static_cast<Client*>(self)->context_->connections().connect(
            descriptor, address, static_cast<socklen_t>(size), broker_address(broker));
      });
}

void Client::install_interceptors(rd_kafka_t* handle) {
  rd_kafka_interceptor_add_on_request_sent(
      handle, "weir",
      [](rd_kafka_t*, int descriptor, const char*, std::int32_t, std::int16_t api_key,
         std::int16_t version, std::int32_t, std::size_t, void* self) {
        warn_of_topic_ids(api_key, version);
        static_cast<Client*>(self)->on_request(api_key, descriptor);
        return kNoError;
      },
      this);
  rd_kafka_interceptor_add_on_response_received(
      handle, "weir",
      [](rd_kafka_t*, int, const char*, std::int32_t, std::int16_t api_key, std::int16_t,
         std::int32_t, std::size_t, std::int64_t micros, Code code, void* self) {
        static_cast<Client*>(self)->on_response(api_key, code, std::chrono::microseconds(micros));
        return kNoError;
      },
      this);
  rd_kafka_interceptor_add_on_thread_start(
      handle, "weir",
      [](rd_kafka_t*, rd_kafka_thread_type_t type, const char*, void* self) {
        // A broker's thread would inherit the slack of the main thread.
        const int nanos = type == RD_KAFKA_THREAD_MAIN ? kMainTimerSlackNanos
                                                       : static_cast<Client*>(self)->timer_slack_;
        ::prctl(PR_SET_TIMERSLACK, static_cast<std::uint64_t>(std::max(nanos, 0)));
        return kNoError;
      },
      this);
}

// With an error code, the request has failed without a response.
void Client::on_response(std::int16_t api_key, Code code, Duration elapsed) {
  // A request that librdkafka answers itself has a negative round-trip time.
  if (code == kNoError && elapsed >= Duration::zero()) {
    context_->note_response();
    context_->connections().note_response(t_broker_socket);
  }
  if (fetch_wait_ && api_key == kFetchApiKey) {
    fetch_wait_->note_response(system_clock().monotonic(),
                               code == kNoError ? std::optional(elapsed) : std::nullopt);
  }
  if (api_key == awaited_group_key_) {
    group_response_at_ = system_clock().monotonic();
    awaited_group_key_ = -1;
  }
}

Duration Client::group_silence() const {
  return awaited_group_key_ >= 0 ? Duration::zero()
                                 : system_clock().monotonic() - group_response_at_.load();
}

void Client::on_request(std::int16_t api_key, int descriptor) {
  const bool may_be_held = fetch_wait_ && api_key == kFetchApiKey;
  t_broker_socket = descriptor;
  context_->connections().note_request(descriptor,
                                       may_be_held ? fetch_wait_->long_wait() : Duration::zero());
  if (api_key == kMetadataApiKey && fetch_wait_) {
    fetch_wait_->note_metadata_request(system_clock().monotonic());
  } else if (api_key == kFindCoordinatorKey) {
    const MutexLock lock(mutex_);
    lookup_socket_ = descriptor;
  } else if (api_key == kTxnOffsetCommitKey) {
    forget_coordinator_lookup();
  } else if (api_key == kJoinGroupKey || api_key == kSyncGroupKey || api_key == kHeartbeatKey) {
    has_sent_join_ = true;  // the others follow it
    awaited_group_key_ = api_key;
  }
}

int Client::close_socket(int descriptor) {
  {
    const MutexLock lock(mutex_);
    if (lookup_socket_ == descriptor) {
      lookup_socket_.reset();
    }
  }
  return context_->connections().close(descriptor);
}

void Client::restart_coordinator_lookup() {
  const MutexLock lock(mutex_);
  if (const std::optional<int> descriptor = std::exchange(lookup_socket_, std::nullopt)) {
    ::shutdown(*descriptor, SHUT_RDWR);  // librdkafka notices and closes it
  }
}

void Client::forget_coordinator_lookup() {
  const MutexLock lock(mutex_);
  lookup_socket_.reset();
}

void Client::refresh_token(rd_kafka_t* handle) {
  const Result<OAuthToken> token = context_->tokens().get(system_clock().now());
  if (!token.ok()) {
    const std::string cause = "the source of OAuth tokens failed: " + token.error().message();
    rd_kafka_oauthbearer_set_token_failure(handle, cause.c_str());
    return;
  }
  std::vector<const char*> extensions;
  for (const auto& [name, value] : token->extensions) {
    extensions.insert(extensions.end(), {name.c_str(), value.c_str()});
  }
  char reason[512] = {};
  if (rd_kafka_oauthbearer_set_token(handle, token->value.c_str(), token->expires_at,
                                     token->principal.c_str(), extensions.data(), extensions.size(),
                                     reason, sizeof reason) != kNoError) {
    rd_kafka_oauthbearer_set_token_failure(handle, reason);
  }
}

Client::~Client() {
  if (handle_ != nullptr) {
    rd_kafka_destroy_flags(handle_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
  }
}

void Client::on_error(Code code, const char* reason) {
  if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
    const MonotonicTime now = system_clock().monotonic();
    const bool recurs = all_down_at_.exchange(now) > now - std::chrono::seconds(2);
    all_down_repeats_ = recurs ? all_down_repeats_ + 1 : 0;
  } else if (errc_of(code) == Errc::kUnknownTopic ||
             code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) {
    topic_alert_ = true;
  } else if (errc_of(code) == Errc::kUnavailable) {
    const bool is_login = is_rejected_login(code, reason) &&
                          !(context_->has_logged_in() && needs_login_service(config()));
    const MutexLock lock(mutex_);
    // librdkafka repeats an unchanged failure every 30 seconds.
    failure_ = {without_version_guess(config().redact(reason)), is_login,
                Deadline(std::chrono::seconds(35))};
  }
  // A healthy broker closes connections too: idle ones, and producers' in a growth. It is an outage
  // only if the next connection fails, or if the following ones are closed too.
  constexpr int kRepeatsMin = 3;
  if (const ConnectionFailure failure = recent_failure();
      all_down_at_.load() >= context_->last_response() && !failure.cause.empty() &&
      !failure.is_login &&
      (!is_closed_connection(failure.cause) || all_down_repeats_ >= kRepeatsMin)) {
    context_->warn_of_outage(failure.cause);
  }
}

Client::ConnectionFailure Client::recent_failure() {
  const MutexLock lock(mutex_);
  if (!failure_.cause.empty() && failure_.relevant.expired()) {
    failure_ = {};
  }
  return failure_;
}

Status Client::check_login() {
  const ConnectionFailure failure = recent_failure();
  if (!failure.is_login) {
    return {};
  }
  return Error(Errc::kUnauthorized,
               fmt::format("authentication with Kafka failed: {}; {}", failure.cause,
                           login_advice(config(), failure.cause)));
}

Status Client::check_fatal(std::string_view action) {
  char reason[512] = {};
  const Code code = rd_kafka_fatal_error(handle_, reason, sizeof reason);
  return code == kNoError ? Status() : describe(code, action, reason);
}

std::string Client::explain_outage(Code code, const std::string& cause) {
  if (!config().unix_socket.empty()) {
    return fmt::format("the process that serves {} exited or does not respond; try again",
                       config().unix_socket);
  }
  const Duration silence = cluster_silence();
  const std::string failure = recent_failure().cause;
  if (silence >= std::chrono::seconds(1) &&
      (failure.empty() || failure.find("timed out") != std::string::npos)) {
    if (const std::optional<std::string> server = context_->connections().any_established()) {
      return fmt::format(
          "the server at {} accepted the connection but has not responded for {} s; check whether "
          "it is paused, overloaded or cut off",
          *server, std::chrono::round<std::chrono::seconds>(silence).count());
    }
  }
  return fmt::format("{}; check that Kafka is reachable at {} and that security.protocol matches{}",
                     cause, config().bootstrap_servers,
                     code == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT
                         ? ", and that the partition has a leader and enough in-sync replicas "
                           "(weir cluster status)"
                         : "");
}

Error Client::describe(Code code, std::string_view action, const char* detail) {
  Errc errc = errc_of(code);
  std::string cause =
      config().redact(detail != nullptr && *detail != '\0' ? detail : rd_kafka_err2str(code));
  if (errc == Errc::kUnauthorized) {
    cause += "; grant this client the permission with kafka-acls";
  } else if ((errc == Errc::kUnavailable || errc == Errc::kTimedOut) &&
             code < RD_KAFKA_RESP_ERR__END) {
    if (Status login = check_login(); !login.ok()) {
      return std::move(login).error();
    }
    if (const ConnectionFailure failure = recent_failure(); !failure.cause.empty()) {
      errc = Errc::kUnavailable;
      cause = failure.cause;
    }
    cause = explain_outage(code, cause);
  }
  return Error(errc, fmt::format("cannot {}: {}", action, cause));
}

Status Client::check(Code code, std::string_view action, const char* detail) {
  serve();
  if (code == kNoError) {
    return {};
  }
  WEIR_TRY(check_fatal(action));
  return describe(code, action, detail);
}

Status Client::check(const rd_kafka_error_t* error, std::string_view action) {
  return error == nullptr ? Status()
                          : check(rd_kafka_error_code(error), action, rd_kafka_error_string(error));
}

Status Client::check(const rd_kafka_topic_partition_list_t* results, std::string_view action) {
  for (const auto& entry : entries_of(results)) {
    if (entry.err != kNoError) {
      return check(entry.err, fmt::format("{} for {}-{}", action, entry.topic, entry.partition));
    }
  }
  return {};
}

std::string Client::property(const char* name) const {
  char value[128] = {};
  std::size_t size = sizeof value;
  rd_kafka_conf_get(rd_kafka_conf(handle_), name, value, &size);
  return value;
}

Result<TopicPtr> Client::topic(const std::string& name) {
  if (const Status valid = validate_topic_name(name); !valid.ok()) {
    return Error(Errc::kUnknownTopic, valid.error().message());
  }
  TopicPtr opened(rd_kafka_topic_new(handle_, name.c_str(), nullptr));
  if (!opened) {
    return describe(rd_kafka_last_error(), "open topic " + name);
  }
  return opened;
}

Error Client::missing_topic(const std::string& name) const {
  return {Errc::kUnknownTopic,
          fmt::format("topic {} does not exist on {}; create it first", name, config().location())};
}

Result<MetadataPtr> Client::fetch_metadata(const std::string& name, Duration timeout) {
  WEIR_TRY_ASSIGN(const TopicPtr opened, topic(name));
  const rd_kafka_metadata_t* response = nullptr;
  Code code = rd_kafka_metadata(handle_, 0, opened.get(), &response, to_ms(timeout));
  MetadataPtr metadata(response);
  if (code == kNoError) {
    context_->connections().learn(brokers_of(*metadata));
    code = metadata->topic_cnt == 1 ? metadata->topics->err : RD_KAFKA_RESP_ERR__PARTIAL;
  }
  if (errc_of(code) == Errc::kUnknownTopic) {
    return missing_topic(name);
  }
  WEIR_TRY(check(code, "describe topic " + name));
  context_->note_topic(name);
  return metadata;
}

Result<MetadataPtr> Client::list_brokers(Duration timeout) {
  const rd_kafka_metadata_t* response = nullptr;
  const Code code = rd_kafka_metadata(handle_, 0, nullptr, &response, to_ms(timeout));
  MetadataPtr metadata(response);
  WEIR_TRY(check(code, "connect to Kafka"));
  context_->connections().learn(brokers_of(*metadata));
  return metadata;
}

Result<MetadataPtr> Client::list_topics(Duration timeout) {
  const rd_kafka_metadata_t* response = nullptr;
  WEIR_TRY(check(rd_kafka_metadata(handle_, 1, nullptr, &response, to_ms(timeout)), "list topics"));
  return MetadataPtr(response);
}

Result<MetadataPtr> Client::await_brokers(Duration timeout) {
  Result<MetadataPtr> metadata =
      with_retries(timeout, [this](Duration attempt) { return list_brokers(attempt); });
  if (!metadata.ok() && metadata.error().code() == Errc::kTimedOut) {
    return Error(Errc::kUnavailable, metadata.error().message());
  }
  return metadata;
}

Result<EventPtr> Client::request(std::string_view action, Duration timeout, const Request& send,
                                 const std::atomic<bool>* cancel) {
  const Owned<rd_kafka_AdminOptions_t, rd_kafka_AdminOptions_destroy> options(
      rd_kafka_AdminOptions_new(handle_, RD_KAFKA_ADMIN_OP_ANY));
  rd_kafka_AdminOptions_set_request_timeout(options.get(), std::max(1, to_ms(timeout)), nullptr, 0);
  // The broker's timeout expires first, because its response names the cause.
  rd_kafka_AdminOptions_set_operation_timeout(options.get(), to_ms(timeout * 4 / 5), nullptr, 0);
  const QueuePtr queue(rd_kafka_queue_new(handle_));
  send(options.get(), queue.get());
  constexpr Duration kSlice = std::chrono::milliseconds(100);
  const MonotonicTime began = system_clock().monotonic();
  const Deadline deadline(timeout + kSlice);
  EventPtr event;
  while (!event && !deadline.expired() && (cancel == nullptr || !*cancel)) {
    event.reset(rd_kafka_queue_poll(queue.get(), to_ms(std::min(deadline.left(), kSlice))));
    if (!event && is_ended_by_stop(began)) {
      return interrupted(check(RD_KAFKA_RESP_ERR__TIMED_OUT, action).error());
    }
  }
  if (!event) {
    return check(RD_KAFKA_RESP_ERR__TIMED_OUT, action).error();
  }
  WEIR_TRY(
      check(rd_kafka_event_error(event.get()), action, rd_kafka_event_error_string(event.get())));
  return event;
}

}  // namespace weir::log::kafka
