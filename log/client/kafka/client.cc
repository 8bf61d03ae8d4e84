#include "log/client/kafka/client.h"

#include "log/client/kafka/trust_anchors.h"
#include "log/client/kafka/unix_socket.h"
#include "log/storage/partition/topic_settings.h"

#include <weir/runtime/logger.h>

namespace weir::log::kafka {
namespace {

Properties merged_properties(const ClientConfig& config, const ClientSpec& spec) {
  Properties all = spec.required;
  all.insert(config.properties.begin(), config.properties.end());
  all.insert(spec.defaults.begin(), spec.defaults.end());
  all.insert({{"allow.auto.create.topics", "false"},
              {"bootstrap.servers", config.bootstrap_servers},
              {"client.id", "weir"},
              {"reconnect.backoff.max.ms", "1000"},
              {"reconnect.backoff.ms", "20"},
              {"socket.keepalive.enable", "true"},
              {"socket.nagle.disable", "true"},
              {"topic.metadata.refresh.fast.interval.ms", "50"}});
  if (spec.type == RD_KAFKA_CONSUMER) {
    all.insert({{"enable.auto.commit", "false"}, {"enable.auto.offset.store", "false"}});
  }
  return all;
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

std::string login_advice(const ClientConfig& config) {
  if (config.property("sasl.mechanism").starts_with("SCRAM") && !library_is_at_least(2, 6, 1)) {
    return fmt::format(
        "SCRAM with a current broker needs librdkafka 2.6.1 or newer, but this is {}; upgrade it "
        "or use another sasl.mechanism",
        rd_kafka_version_str());
  }
  return "check the sasl.* and ssl.* properties";
}

}  // namespace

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
  char reason[512] = {};
  for (const auto& [name, value] : merged_properties(config, spec)) {
    if (rd_kafka_conf_set(conf.get(), name.c_str(), value.c_str(), reason, sizeof reason) !=
        RD_KAFKA_CONF_OK) {
      return Error(Errc::kInvalidConfig,
                   fmt::format("Kafka client property {}: {}", name, config.redact(reason)));
    }
  }
  client->install_callbacks(conf.get());
  rd_kafka_conf_t* passed = conf.release();
  client->handle_ = rd_kafka_new(spec.type, passed, reason, sizeof reason);
  if (client->handle_ == nullptr) {
    conf.reset(passed);  // librdkafka takes it only on success
    return Error(Errc::kInvalidConfig, "cannot create a Kafka client: " + config.redact(reason));
  }
  return client;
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
  if (!config().unix_socket.empty()) {
    rd_kafka_conf_set_socket_cb(conf, [](int, int, int, void*) { return open_unix_socket(); });
    rd_kafka_conf_set_connect_cb(
        conf, [](int descriptor, const sockaddr*, int, const char*, void* self) {
          return connect_unix_socket(descriptor, static_cast<Client*>(self)->config().unix_socket);
        });
  }
  if (on_delivery_) {
    rd_kafka_conf_set_dr_msg_cb(conf,
                                [](rd_kafka_t*, const rd_kafka_message_t* message, void* self) {
                                  static_cast<Client*>(self)->on_delivery_(*message);
                                });
  }
}

Client::~Client() {
  if (handle_ != nullptr) {
    rd_kafka_destroy_flags(handle_, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
  }
}

void Client::on_error(Code code, const char* reason) {
  if (code == RD_KAFKA_RESP_ERR__ALL_BROKERS_DOWN) {
    // There is no cause when a broker only closed an idle connection.
    if (const ConnectionFailure failure = recent_failure();
        !failure.cause.empty() && !failure.is_login) {
      context_->warn_of_outage(failure.cause);
    }
  } else if (errc_of(code) == Errc::kUnknownTopic ||
             code == RD_KAFKA_RESP_ERR_TOPIC_AUTHORIZATION_FAILED) {
    topic_alert_ = true;
  } else if (errc_of(code) == Errc::kUnavailable) {
    const MutexLock lock(mutex_);
    // librdkafka repeats an unchanged failure every 30 seconds.
    failure_ = {config().redact(reason), is_rejected_login(code, reason),
                Deadline(std::chrono::seconds(35))};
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
  return Error(Errc::kUnauthorized, fmt::format("authentication with Kafka failed: {}; {}",
                                                failure.cause, login_advice(config())));
}

Status Client::check_fatal(std::string_view action) {
  char reason[512] = {};
  const Code code = rd_kafka_fatal_error(handle_, reason, sizeof reason);
  return code == kNoError ? Status() : describe(code, action, reason);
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
    cause = config().unix_socket.empty()
                ? fmt::format(
                      "{}; check that Kafka is reachable at {} and that security.protocol matches",
                      cause, config().bootstrap_servers)
                : fmt::format("the process that serves {} exited or does not respond; try again",
                              config().unix_socket);
    if (code == RD_KAFKA_RESP_ERR__MSG_TIMED_OUT && config().unix_socket.empty()) {
      cause +=
          ", and that the partition has a leader and enough in-sync replicas (weir cluster status)";
    }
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

Result<MetadataPtr> Client::fetch_metadata(const std::string& name, Duration timeout) {
  WEIR_TRY_ASSIGN(const TopicPtr opened, topic(name));
  const rd_kafka_metadata_t* response = nullptr;
  Code code = rd_kafka_metadata(handle_, 0, opened.get(), &response, to_ms(timeout));
  MetadataPtr metadata(response);
  if (code == kNoError) {
    code = metadata->topic_cnt == 1 ? metadata->topics->err : RD_KAFKA_RESP_ERR__PARTIAL;
  }
  if (errc_of(code) == Errc::kUnknownTopic) {
    return Error(Errc::kUnknownTopic, fmt::format("topic {} does not exist on {}; create it first",
                                                  name, config().location()));
  }
  WEIR_TRY(check(code, "describe topic " + name));
  return metadata;
}

Status Client::connect(Duration timeout) {
  const Status connected = with_retries(timeout, [this](Duration attempt_timeout) {
    const rd_kafka_metadata_t* response = nullptr;
    const Code code = rd_kafka_metadata(handle_, 0, nullptr, &response, to_ms(attempt_timeout));
    const MetadataPtr metadata(response);
    return check(code, "connect to Kafka");
  });
  const bool timed_out = !connected.ok() && connected.error().code() == Errc::kTimedOut;
  return timed_out ? Error(Errc::kUnavailable, connected.error().message()) : connected;
}

Result<EventPtr> Client::request(std::string_view action, Duration timeout, const Request& send) {
  const Owned<rd_kafka_AdminOptions_t, rd_kafka_AdminOptions_destroy> options(
      rd_kafka_AdminOptions_new(handle_, RD_KAFKA_ADMIN_OP_ANY));
  rd_kafka_AdminOptions_set_request_timeout(options.get(), std::max(1, to_ms(timeout)), nullptr, 0);
  // The broker's timeout expires first, because its response names the cause.
  rd_kafka_AdminOptions_set_operation_timeout(options.get(), to_ms(timeout * 4 / 5), nullptr, 0);
  const QueuePtr queue(rd_kafka_queue_new(handle_));
  send(options.get(), queue.get());
  EventPtr event(rd_kafka_queue_poll(queue.get(), to_ms(timeout) + 100));
  if (!event) {
    return check(RD_KAFKA_RESP_ERR__TIMED_OUT, action).error();
  }
  WEIR_TRY(
      check(rd_kafka_event_error(event.get()), action, rd_kafka_event_error_string(event.get())));
  return event;
}

}  // namespace weir::log::kafka
